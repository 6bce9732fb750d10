using System.Text.Json;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sinks;

/// <summary>
/// Knows which table is copied to each place of a target. Two tables in one place would replace and delete each
/// other's rows. Owned by one task.
/// </summary>
internal sealed class TableOwners(TargetContext context)
{
    private const string Note = "owners";

    /// <summary>The tables' full names, by the names of their places.</summary>
    private Dictionary<string, string> _owners = [];
    private bool _hasChanged;

    public async Task ReadAsync(CancellationToken cancellation) => _owners = JsonSerializer
        .Deserialize<Dictionary<string, string>>(await context.Notes.ReadAsync(Note, cancellation) ?? "{}") ?? [];

    /// <summary>Whether this pipeline has written to a place.</summary>
    public bool IsKnown(string place) => _owners.ContainsKey(place);

    /// <param name="order">Says which tables have left the pipeline; null if that is not known.</param>
    /// <exception cref="TableRefusedException">Another table has the place.</exception>
    public void Claim(JournalTable table, string place, CopyOrder? order = null)
    {
        var owner = _owners.GetValueOrDefault(place);
        if (owner == table.FullName)
            return;
        if (owner is not null && (order is null || IsCurrent(owner, order)))
            throw new TableRefusedException(
                table.FullName, $"tables {owner} and {table.FullName} would both be copied to {place}")
            {
                // Only a copy knows whether the other table still exists.
                Remedy = order is null ? null
                    : $"run 'millrace pipeline alter {context.Config.Name} --exclude {table.FullName}'",
            };
        _owners[place] = table.FullName;
        _hasChanged = true;
    }

    /// <summary>Makes the claims durable. Call it before the first write to their places.</summary>
    public async Task StoreAsync(CancellationToken cancellation)
    {
        if (_hasChanged)
            await context.Notes.WriteAsync(Note, JsonSerializer.Serialize(_owners), cancellation);
        _hasChanged = false;
    }

    private static bool IsCurrent(string table, CopyOrder order) =>
        order.Current.Contains(table) || order.Tables.Any(copied => copied.Table.Names.FullName == table);
}
