-- Numbers the rows of kaiku_outbox in the order of their commits. Run it after kaiku_outbox.sql.
--
-- A transaction takes a lock as the last step of its commit, and gives its rows new numbers. It waits for nothing while it holds
-- that lock, so the lock causes no deadlock. PostgreSQL serializes the commits of transactions with a NOTIFY in the same way.
CREATE OR REPLACE FUNCTION kaiku_outbox_order() RETURNS trigger LANGUAGE plpgsql
-- A scan of the table or its index would make serializable transactions conflict, so rows are found by ctid.
SET enable_seqscan = off
AS $$
DECLARE
  -- Only static statements keep their plans. They reach this table unless the transaction has changed its search path.
  is_visible boolean := to_regclass('kaiku_outbox') = TG_RELID;
BEGIN
  IF TG_OP = 'INSERT' THEN
    -- The rows of a role that may only insert keep their numbers.
    IF NOT (has_table_privilege(TG_RELID, 'SELECT') AND has_table_privilege(TG_RELID, 'UPDATE')) THEN
      RETURN NULL;
    END IF;
    -- This update queues the trigger again, behind the application's deferred constraints, which may wait for other transactions.
    EXECUTE format('SET CONSTRAINTS %I.%I DEFERRED', TG_TABLE_SCHEMA, TG_NAME);
    IF is_visible THEN
      UPDATE kaiku_outbox SET topic = topic WHERE ctid = NEW.ctid;
    ELSE
      EXECUTE format('UPDATE %s SET topic = topic WHERE ctid = $1', TG_RELID::regclass) USING NEW.ctid;
    END IF;
  ELSE
    -- The first key is "Kaik" in ASCII.
    PERFORM pg_advisory_xact_lock(1264675179, TG_RELID::int);
    IF is_visible THEN
      UPDATE kaiku_outbox SET id = DEFAULT WHERE ctid = NEW.ctid;
    ELSE
      EXECUTE format('UPDATE %s SET id = DEFAULT WHERE ctid = $1', TG_RELID::regclass) USING NEW.ctid;
    END IF;
  END IF;
  RETURN NULL;
END
$$;

DO $$
BEGIN
  -- The lock and the ctid would each cover only one partition.
  IF (SELECT relkind <> 'r' OR relhassubclass FROM pg_class WHERE oid = 'kaiku_outbox'::regclass) THEN
    RAISE feature_not_supported USING MESSAGE = 'the trigger needs a kaiku_outbox without partitions';
  END IF;
  IF NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = 'kaiku_outbox'::regclass AND tgname = 'kaiku_outbox_order') THEN
    CREATE CONSTRAINT TRIGGER kaiku_outbox_order AFTER INSERT OR UPDATE OF topic ON kaiku_outbox
      INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION kaiku_outbox_order();
  END IF;
END
$$;
