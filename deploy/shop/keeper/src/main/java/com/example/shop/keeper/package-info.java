/** Stores the topic of the orders. */
@NullMarked
package com.example.shop.keeper;

import org.jspecify.annotations.NullMarked;
