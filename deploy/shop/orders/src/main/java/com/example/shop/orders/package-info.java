/** Takes orders over HTTP. */
@NullMarked
package com.example.shop.orders;

import org.jspecify.annotations.NullMarked;
