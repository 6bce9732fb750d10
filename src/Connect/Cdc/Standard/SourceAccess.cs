using Millrace.Connect.Cdc.Model;

namespace Millrace.Connect.Cdc.Standard;

/// <summary>Opens the connections of one attempt, which share its choice of tables. Thread-safe.</summary>
internal sealed record SourceAccess(StandardKind Kind, SourceContext Context)
{
    public TableRules Tables => Context.Tables;

    public Task<ISourceDatabase> OpenAsync(CancellationToken cancellation) => Kind.OpenAsync(Context, cancellation);

    public async Task<List<SourceTable>> CapturedAsync(ISourceDatabase database, CancellationToken cancellation) =>
        [.. (await database.TablesAsync(cancellation)).Where(Tables.Includes)];

    /// <summary>Lists the captured tables on a new connection.</summary>
    public async Task<List<SourceTable>> CapturedAsync(CancellationToken cancellation)
    {
        await using var database = await OpenAsync(cancellation);
        return await CapturedAsync(database, cancellation);
    }
}
