/** The purchasing service, which uses Pekko and no Spring. */
@NullMarked
package com.example.shop.purchasing;

import org.jspecify.annotations.NullMarked;
