/** The events and the RPC interface that the services share. */
@NullMarked
package com.example.shop.api;

import org.jspecify.annotations.NullMarked;
