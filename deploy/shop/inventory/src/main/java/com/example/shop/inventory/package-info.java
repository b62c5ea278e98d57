/** Serves the stock by RPC. */
@NullMarked
package com.example.shop.inventory;

import org.jspecify.annotations.NullMarked;
