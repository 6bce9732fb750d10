using System.Security.Cryptography;
using System.Text;
using Millrace.Integration.Migrations;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>
/// A source that knows its own history: a trigger notes each version of a patient, and PostgreSQL the time of its
/// commit. Each step is one transaction, which changes every table.
/// </summary>
internal sealed class Clinic(TestDatabase source)
{
    public const string Key = "0123456789abcdef0123456789abcdef";

    /// <summary>The table that each step writes last.</summary>
    public const string LastTable = "steps";

    /// <summary>The steps up to this one precede the first copy.</summary>
    public const int CopiedSteps = 5;

    private const string Tables = """
        CREATE TABLE patients (mrn text PRIMARY KEY, born date, fee numeric(8, 2), report text, step int);
        ALTER TABLE patients ALTER report SET STORAGE EXTERNAL;
        CREATE TABLE beds (id int PRIMARY KEY, free int, step int);
        CREATE TABLE doses (amount numeric(8, 2), step int);
        ALTER TABLE doses REPLICA IDENTITY FULL;
        CREATE TABLE steps (step int PRIMARY KEY);

        CREATE SCHEMA audit;
        CREATE TABLE audit.versions (LIKE patients, deleted boolean, written int);
        CREATE PROCEDURE audit.note(version patients, deleted boolean) LANGUAGE sql AS $$
          DELETE FROM audit.versions WHERE mrn = (version).mrn AND written = current_setting('clinic.step')::int;
          INSERT INTO audit.versions SELECT (version).*, note.deleted, current_setting('clinic.step')::int;
        $$
        """;

    private const string Trigger = """
        CREATE FUNCTION audit.changed() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
          IF TG_OP <> 'INSERT' THEN CALL audit.note(OLD, true); END IF;
          IF TG_OP <> 'DELETE' THEN CALL audit.note(NEW, false); END IF;
          RETURN NULL;
        END $$;
        CREATE TRIGGER changed AFTER INSERT OR UPDATE OR DELETE ON patients
          FOR EACH ROW EXECUTE FUNCTION audit.changed()
        """;

    /// <summary>The first copy has only the last version before it, and no deleted row.</summary>
    private static readonly string Versions = $"""
        WITH timed AS (
          SELECT *, (extract(epoch FROM pg_xact_commit_timestamp(xmin)) * 1e6)::bigint AS start FROM audit.versions),
        ended AS (
          SELECT *, lead(start) OVER later AS finish, lead(written) OVER later AS replaced
          FROM timed WINDOW later AS (PARTITION BY mrn ORDER BY written))
        SELECT mrn, date_trunc('year', born)::date, fee, md5(report), step, deleted::text,
          (finish IS NULL AND NOT deleted)::text, (written <= {CopiedSteps})::text,
          CASE WHEN written <= {CopiedSteps} THEN 0 ELSE start END,
          coalesce(finish, (extract(epoch FROM timestamptz '2200-01-01Z') * 1e6)::bigint)
        FROM ended WHERE written > {CopiedSteps} OR (NOT deleted AND coalesce(replaced > {CopiedSteps}, true))
        """;

    public Task CreateAsync() => source.RunAsync(Tables, Trigger);

    /// <summary>Makes the steps after the last one so far, up to this one.</summary>
    public async Task StepToAsync(int last)
    {
        for (var step = (await source.LinesAsync("TABLE steps")).Count + 1; step <= last; step++)
            await source.RunAsync(StatementsOf(step));
    }

    /// <summary>
    /// Each version with its pseudonyms, then <c>_deleted</c>, <c>_current</c>, <c>_uncertain</c> and its two times in
    /// microseconds. A version of the first copy begins at 0.
    /// </summary>
    public async Task<List<string>> VersionsAsync() =>
    [
        .. (await source.LinesAsync(Versions)).Select(line => line.Split('|', 2))
            .Select(cells => $"{Hmac(cells[0])}|{cells[1]}").Order(StringComparer.Ordinal),
    ];

    /// <summary>Updates leave the large value out of the log, and move beds into a filter and out of it.</summary>
    private static string StatementsOf(int step) => $"""
        SET LOCAL clinic.step = {step};
        INSERT INTO patients
          VALUES ('A-{step}', date '1960-05-17' + {step} * 400, 1.25, repeat('{step},', 2000), {step});
        UPDATE patients SET fee = fee + 1, step = {step} WHERE mrn IN ('A-{step - 1}', 'A-1', 'B-{step - 6}');
        UPDATE patients SET fee = fee + 0.5 WHERE mrn = 'A-1';
        UPDATE patients SET mrn = 'B-{step - 2}', step = {step} WHERE mrn = 'A-{step - 2}' AND {step} % 4 = 0;
        DELETE FROM patients WHERE mrn = 'A-{step - 4}' AND {step} % 3 = 0;
        INSERT INTO beds VALUES ({step}, {step} % 2, {step});
        UPDATE beds SET free = 1 - free, step = {step} WHERE id IN ({step - 1}, {step - 3}, {step - 4});
        UPDATE beds SET id = -id WHERE id = {step - 5};
        INSERT INTO doses VALUES (0.5, 0), (0.5, 0), ({step}, {step});
        DELETE FROM doses WHERE ctid = (SELECT min(ctid) FROM doses WHERE step = 0);
        UPDATE doses SET amount = amount + 0.25 WHERE step = {step - 2} AND step > 0;
        INSERT INTO steps VALUES ({step})
        """;

    private static string Hmac(string text) =>
        Convert.ToHexStringLower(HMACSHA256.HashData(Encoding.UTF8.GetBytes(Key), Encoding.UTF8.GetBytes(text)));
}
