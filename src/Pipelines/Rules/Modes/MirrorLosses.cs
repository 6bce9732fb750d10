using System.Text.Json;
using Millrace.Connect.Sinks.Stored;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>
/// Protects what a copy would take from a shared mirror, which has no earlier versions. The former values of a column
/// that is now hidden are neither kept nor saved. Single use.
/// </summary>
internal sealed class MirrorLosses
{
    private readonly ExtraRowLog _log;
    private readonly ModeLayout _layout;
    private readonly List<int> _shown;
    private long _deleted;

    public MirrorLosses(CopiedTable table, TargetContext context, bool allowsDrops)
    {
        _layout = table.Layout;
        _log = new ExtraRowLog(context, _layout.Table.Names);
        var selection = new TableSelection(context.Capture);
        var pseudonyms = PseudonymRules.Of(context.Config.Given);
        var name = _layout.Table.Names.FullName;
        var present = (table.Source.Row?.Fields ?? []).Select(it => it.Name).ToHashSet();
        _shown = [.. Enumerable.Range(0, _layout.Width).Where(place => !IsHidden(NameAt(place)))];
        KeptPlaces = _shown.FindAll(place => !allowsDrops && !present.Contains(NameAt(place)));

        bool IsHidden(string column) =>
            selection.Masks(name, column) || selection.Omits(name, column) || pseudonyms.Hides(name, column);
    }

    /// <summary>The places of the columns that the source no longer has, and whose values stay.</summary>
    public IReadOnlyList<int> KeptPlaces { get; }

    /// <summary>Call it before the rows are deleted.</summary>
    /// <param name="read">Reads them whole.</param>
    public async Task SaveAsync(
        int count, Func<Task<List<IReadOnlyDictionary<string, StoredValue>?>>> read, CancellationToken cancellation)
    {
        _deleted += count;
        if (_log.FreeBytes <= 0)
            return;
        var rows = await read();
        await _log.SaveAsync(rows.OfType<IReadOnlyDictionary<string, StoredValue>>().Select(JsonOf), cancellation);
    }

    /// <summary>Call it after the copy's commit.</summary>
    public void Report(CopyOrder order) => _log.Report(
        order with { Of = table => order.Of(table) with { KeepsExtraRows = false } }, _deleted);

    private string NameAt(int place) => _layout.Table.Fields[place].Name;

    private byte[] JsonOf(IReadOnlyDictionary<string, StoredValue> stored) => JsonSerializer.SerializeToUtf8Bytes(
        _shown.Select(NameAt).ToDictionary(name => name, name => stored.GetValueOrDefault(name)?.Value.Text));
}
