namespace Millrace.Commands.Config.Findings;

// The findings of SQL.
internal static partial class FindingCatalogue
{
    private static FindingSection Views => new(
        "SQL",
        "`SHOW FINDINGS` lists the findings of sources, tables and [views](../sql/views.md). `rows_late` and "
        + "`watermark_ahead` are accepted by default.",
        [
            new(["view_failed"], "The view has stopped with an error, so its rows are out of date.",
                "Correct the cause, and run `PAUSE` and `RESUME`, or `CREATE OR REPLACE`."),
            new(["view_retrying", "source_retrying"], "A view or a source retries after an error.",
                "Remove the cause that the finding names."),
            new(["source_failed"], "A source has stopped, or its connector was deleted.",
                "Follow the finding's fix. Without its connector, drop the source and create it again."),
            new(["failed_rows"], "An expression fails for a row.",
                "Correct the query, or the rows that the view's topic of dropped records lists. The finding ends "
                + "with the last such row."),
            new(["stale_rows"], "A table's record was unreadable, incomplete or deleted.",
                "The finding ends with the row's next record, as from a snapshot, or with `CREATE OR REPLACE`."),
            new(["records_dropped"], "A stream's record failed, or was unreadable or deleted. Late rows do not count.",
                "Write corrected records, and accept the finding."),
            new(["rows_late"],
                "Within ten minutes, at least 100 rows were late, and at least one for each 100 records. The rows "
                + "stay missing.",
                "Correct the producers' clocks, or declare a longer delay in `WATERMARK FOR`. The finding ends after "
                + "20 minutes without its cause, or when the view starts again."),
            new(["watermark_ahead"],
                "A watermark is over a minute ahead of the clock, so rows of the present are late. It is not reported "
                + "if the stream is ksqlDB's or has `idle_timeout = 0`.",
                "Correct the producers' clocks or time zone, and create the view again without those records. The "
                + "finding also ends when the clock reaches the watermark."),
            new(["rows_repeated"], "A snapshot has repeated rows of a Debezium stream, so they can count twice.",
                "Declare the topic with `CREATE TABLE`, and let the view read that table."),
            new(["time_unit_suspect"], "Numbers without a schema look like timestamps in another unit.",
                "Create the view again with the right declaration. If the values are right, accept the finding."),
            new(["transaction_incomplete"],
                "A source transaction was applied without some of its events, after 30 seconds.",
                "The finding ends when those events arrive. If the connector filters events on purpose, declare the "
                + "tables with `transaction_topic = ''`."),
            new(["topic_incomplete"], "A table's topic had lost records when the view was created.",
                "Compact the topic, take a new snapshot of its table, and accept the finding."),
            new(["rows_differ"], "`VERIFY SOURCE` or `VERIFY VIEW` has found rows that differ from the database's.",
                "Run `ALTER SOURCE ... RESYNC`. The finding ends when the same `VERIFY` finds no difference."),
            new(["table_differs"],
                "A source's table has a value that its type does not hold, or no longer follows the database's table.",
                "Correct the row or the table in the database, or change the table here."),
            new(["set_aside"], "The source continues without a table.",
                "Remove the cause, and run `ALTER SOURCE ... RESYNC`."),
            new(["scale_unchecked"],
                "A `numeric` column reads decimals without a schema, so it is wrong unless it has the database's "
                + "scale.",
                "Let the connector write schemas and take a new snapshot, or check the declaration and accept the "
                + "finding."),
            new(["domain_unchecked"], "The query casts to a domain whose constraints are not checked here.",
                "Use the base type."),
            new(["type_differs"],
                "The query makes text of `json`, `hstore`, a geometry or a composite column, computes with `money`, "
                + "orders a type that is only text here, takes an object or array from `json` as text, or divides "
                + "MySQL's integers.",
                "Cast to `jsonb` or `numeric` first."),
            new(["collation_missing", "collation_version"],
                "The node that runs the view lacks a collation, or has another version of it.",
                "Install that version on the node, or use `COLLATE \"C\"`."),
            new(["collation_differs"],
                "A collation ignores case or accents, or has rules or letters that are not applied here.",
                "Use `COLLATE \"C\"`."),
            new(["settings_ignored"], "The view lacks its source's time zone or collations.",
                "Name them in the query."),
            new(["import_outdated"], "The database has changed or dropped an [imported definition](../sql/import.md).",
                "Run `IMPORT VIEW` again."),
            new(["job_stalled"],
                "The view's job on [Flink](../sql/flink.md) has left records unread for over a minute.",
                "Restore the job from its checkpoint. The finding ends when the job completes a checkpoint with "
                + "those records."),
            new(["script_outdated"], "The view runs on Flink, and a migration has changed what its script reads.",
                "Stop the job. Hand the view over again with `restart = true`, or take it back with `engine = "
                + "'millrace'`."),
            new(["late_rows_unreported"],
                "The view depends on a watermark and runs on Flink, which drops late rows without listing them.",
                "Choose a delay that no row exceeds and accept the finding, or take the view back."),
        ]);
}
