using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Pipelines.Sinks;
using static Millrace.Connect.ClickHouse.Sessions.SqlText;

namespace Millrace.Connect.ClickHouse.Writing;

/// <summary>
/// Keeps claims as rows of the <see cref="OffsetTable"/>. Unlike a table's comment, they precede the table, outlast an
/// exchange of tables, and need no DDL for which many sources would compete.
/// </summary>
internal sealed class ClaimRows(Session session) : IClaimStore
{
    /// <summary>With a holder, it takes the place of a connector's name.</summary>
    private const string Prefix = "millrace-owner-";

    public string PlaceOf(string topic) => session.Settings.TableOf(topic);

    public async Task<List<StoredClaim>> ReadAsync(IReadOnlyCollection<string> places, CancellationToken cancellation)
    {
        var table = session.Qualified(new OffsetTable(session).Name);
        try
        {
            var rows = await session.QueryAsync<Row>($"""
                SELECT connector, topic, text FROM {table} FINAL WHERE startsWith(connector, '{Prefix}') AND text != ''
                AND topic IN ({string.Join(", ", places.Select(Literal))})
                """, cancellation);
            return rows.ConvertAll(row => new StoredClaim(row.Topic, row.Connector[Prefix.Length..], row.Text,
                $"run in this target: DELETE FROM {table} WHERE connector = {Literal(row.Connector)};"));
        }
        catch (ConnectorException e) when (e.ServerError is ServerError.NoTable or ServerError.NoDatabase)
        {
            return [];
        }
    }

    public async Task<List<string>> WriteAsync(
        string holder, IReadOnlyDictionary<string, string?> claims, CancellationToken cancellation)
    {
        await new OffsetTable(session, Prefix + holder).WriteTextsAsync(claims, cancellation);
        return [];
    }

    public void Dispose() => session.Dispose();

    private sealed record Row(string Connector, string Topic, string Text);
}
