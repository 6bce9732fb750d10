using System.Data.Common;
using System.Text.RegularExpressions;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>Creates the indexes and constraints that a target gets after its rows. Every step can be repeated.
/// </summary>
internal sealed partial class DeferredParts(Catalog target)
{
    private const string Unvalidated = "'millrace: not validated yet'";

    /// <summary>Finds the foreign keys by their comment, since migrations may have renamed or dropped them.</summary>
    private const string Validation = $"""
        DO $$ DECLARE k record; BEGIN
          FOR k IN SELECT conrelid::regclass AS owner, conname FROM pg_constraint
              WHERE obj_description(oid, 'pg_constraint') = {Unvalidated} LOOP
            EXECUTE format('ALTER TABLE %s VALIDATE CONSTRAINT %I', k.owner, k.conname);
            EXECUTE format('COMMENT ON CONSTRAINT %I ON %s IS NULL', k.conname, k.owner);
          END LOOP;
        END $$
        """;

    public async Task CreateAsync(IEnumerable<string> statements, CancellationToken cancellation)
    {
        foreach (var sql in statements)
        {
            if (await TryAsync(sql, cancellation) is { } refused)
                throw new ConnectorException($"the target refuses {sql}: {refused.Problem}", "remove the cause and "
                    + "resume. Or give replicate --skip-migration indexes, and create the others yourself", refused);
        }
    }

    /// <summary>
    /// Creates them while rows may be missing, and returns the statements that have to wait. Only PostgreSQL checks the
    /// rows for a new foreign key. Before version 18, it cannot put that off for a partitioned table.
    /// </summary>
    public async Task<List<string>> CreateEarlyAsync(IEnumerable<string> statements, CancellationToken cancellation)
    {
        List<string> late = target is PostgresCatalog ? [Validation] : [];
        foreach (var sql in statements)
        {
            var key = ForeignKey().Match(sql);
            var unvalidated = $"{sql} NOT VALID; "
                + $"COMMENT ON CONSTRAINT {key.Groups["name"]} ON {key.Groups["table"]} IS {Unvalidated}";
            if (!key.Success && sql.EndsWith(" NOT VALID", StringComparison.Ordinal))
                late.Add(sql); // Rows that are still to come may violate this check.
            else if (!key.Success || target is not PostgresCatalog)
                await CreateAsync([sql], cancellation);
            else if (await TryAsync(sql, cancellation) is not null
                && await TryAsync(unvalidated, cancellation) is not null)
                late.Add(sql);
        }
        return late;
    }

    /// <summary>Returns the target's refusal; null if it has the index or constraint now.</summary>
    private async Task<ConnectorException?> TryAsync(string sql, CancellationToken cancellation)
    {
        try
        {
            await target.Database.QueryAsync(sql, cancellation);
            return null;
        }
        catch (ConnectorException refused)
        {
            return target.IsDuplicate(refused.InnerException) ? null : refused;
        }
        catch (SinkUnavailableException e) when (e.InnerException is DbException { SqlState: ['4', '2', ..] } missing)
        {
            // The sink would look the table or column up again, but this statement stays as it is.
            return new ConnectorException(missing.Message, "", missing);
        }
    }

    [GeneratedRegex(@"\AALTER TABLE (?<table>.+?) ADD CONSTRAINT (?<name>.+?) FOREIGN KEY \(")]
    private static partial Regex ForeignKey();
}
