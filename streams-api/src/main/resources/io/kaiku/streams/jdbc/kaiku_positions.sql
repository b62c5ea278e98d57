-- The tables of JdbcPositions, for PostgreSQL. The name of the first primary key holds the version of the layout.

-- One row for each event that a subscription has applied or given up.
CREATE TABLE IF NOT EXISTS kaiku_positions (
  -- The first 16 bytes of the SHA-256 of the topic, the subscription and the event's ID, in UTF-8 and separated by zero bytes.
  -- The ID is the header kaiku-event-id, or else the position: <publisher>/<epoch>/<sequence>.
  event uuid NOT NULL,
  topic text NOT NULL,
  subscription text NOT NULL,
  -- The timestamp of the newest copy of the event, in milliseconds since 1970.
  published_ms bigint NOT NULL,
  -- Null if the event has been applied. Otherwise the copy that was given up: the same hash, of its position.
  dead_letter uuid,
  CONSTRAINT kaiku_positions_v1 PRIMARY KEY (event)
);

CREATE INDEX IF NOT EXISTS kaiku_positions_age ON kaiku_positions (topic, subscription, published_ms);

-- The newest timestamp among the rows that have been deleted because their events had expired.
CREATE TABLE IF NOT EXISTS kaiku_positions_pruned (
  topic text NOT NULL,
  subscription text NOT NULL,
  published_ms bigint NOT NULL,
  PRIMARY KEY (topic, subscription)
);
