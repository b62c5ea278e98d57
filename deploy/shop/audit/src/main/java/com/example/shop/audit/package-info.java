/** Records every order. */
@NullMarked
package com.example.shop.audit;

import org.jspecify.annotations.NullMarked;
