package io.kaiku.persona;

/**
 * A persona's signed, public statement that it provides a service.
 *
 * @see Persona#onOffer
 */
public interface Offer {
  /** Returns the card with which the persona can be called. */
  Card card();

  /** Returns the name of the service. */
  String service();

  /** Returns the terms, whose meaning is up to the application. */
  String terms();
}
