package com.example.shop.orders;

import io.kaiku.streams.CallException;
import org.springframework.http.HttpStatus;
import org.springframework.http.ProblemDetail;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.RestControllerAdvice;

/** Gives each failed call to another service an HTTP status. */
@RestControllerAdvice
class FailedCalls {
  @ExceptionHandler
  ProblemDetail callFailed(CallException failure) {
    HttpStatus status =
        switch (failure.code()) {
          case INVALID_ARGUMENT -> HttpStatus.BAD_REQUEST;
          case NOT_FOUND -> HttpStatus.NOT_FOUND;
          case FAILED_PRECONDITION -> HttpStatus.CONFLICT;
          default -> HttpStatus.SERVICE_UNAVAILABLE;
        };
    return ProblemDetail.forStatusAndDetail(status, failure.description());
  }
}
