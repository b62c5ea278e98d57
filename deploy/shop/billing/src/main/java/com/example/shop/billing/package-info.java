/** Turns orders into invoices. */
@NullMarked
package com.example.shop.billing;

import org.jspecify.annotations.NullMarked;
