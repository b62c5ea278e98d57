-- The table of JdbcOutbox, for PostgreSQL. The name of the primary key holds the version of the layout.

-- One row for each event that the keepers have not acknowledged.
CREATE TABLE IF NOT EXISTS kaiku_outbox (
  topic text NOT NULL,
  -- Orders the events of a key, so its sequence must not cache values.
  id bigint GENERATED ALWAYS AS IDENTITY,
  added_at timestamptz NOT NULL DEFAULT now(),
  -- The key and the subject are empty if the event has none.
  key text NOT NULL,
  subject text NOT NULL,
  -- Names and values in turn.
  headers text[] NOT NULL,
  payload bytea NOT NULL,
  -- Why the relay cannot publish the event, or null. Later events of its key wait.
  refusal text,
  CONSTRAINT kaiku_outbox_v1 PRIMARY KEY (topic, id)
);

CREATE INDEX IF NOT EXISTS kaiku_outbox_refused ON kaiku_outbox (topic, key) WHERE refusal IS NOT NULL;
