using System.Text.Json;
using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;

namespace Millrace.Pipelines.Running;

/// <summary>
/// A target keeps a checkpoint under its pipeline's name, which a pipeline of another server can have too. This tells
/// that case from a lost data directory, by the source.
/// </summary>
internal sealed class Namesake(string pipeline, SourceName own, ICopySource source)
{
    /// <exception cref="ConnectorException">The checkpoint is of another source.</exception>
    public async Task RequireNoneAsync(JournalPosition position, TargetState state, CancellationToken cancellation)
    {
        if (own.Identity is not null && own.Identity == state.Source?.Identity)
            return;

        // Some products' identities change with a failover, after which the source still has the position.
        if (await FitsSourceAsync(position, state, cancellation))
            return;
        throw new ConnectorException(
            $"the target has the tables of another pipeline {pipeline}, which copies another database"
                + (state.Source is { } other ? $": {other.Address}" : ""),
            "create this pipeline with another --name. If the other pipeline is gone, remove its entries from the "
                + $"target, in SQL with: DELETE FROM millrace_pipelines WHERE pipeline = '{pipeline}';");
    }

    /// <summary>Whether the source has the name and the position that a checkpoint has of its database.</summary>
    public async Task<bool> FitsSourceAsync(
        JournalPosition position, TargetState state, CancellationToken cancellation) =>
        await HasSameNameAsync(state, cancellation) && await HasPositionAsync(position, cancellation);

    /// <summary>Databases that share a log differ in their names, which their tables then have as schemas.</summary>
    private async Task<bool> HasSameNameAsync(TargetState state, CancellationToken cancellation)
    {
        if (state.Source is { } stored)
            return stored.IsNamedLike(own);
        var schemas = state.NamesOf(_ => true).Select(table => table.Schema).ToHashSet();
        await using var view = await source.OpenViewAsync(readers: 0, cancellation);
        return schemas.Count == 0 || schemas.Overlaps(view.Tables.Select(table => table.Names.Schema));
    }

    private async Task<bool> HasPositionAsync(JournalPosition position, CancellationToken cancellation)
    {
        try
        {
            return await source.FindRewindAsync(source.Parse(position.Source), cancellation) is null;
        }
        catch (Exception e) when (e is FormatException or JsonException)
        {
            return false; // The position is of another product.
        }
    }
}
