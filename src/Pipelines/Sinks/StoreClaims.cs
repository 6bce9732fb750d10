using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sinks;

/// <summary>
/// Keeps a pipeline's claims in a target that is not relational. Owned by one session, whose loads may use it at once.
/// 1. A claim is noted before it is stored, and removed before its note, so that a deletion finds all claims.
/// 2. A copy stores its claims before it reads the others for the last time, so at most one of two copies begins.
/// 3. Two pipelines that an earlier release has let into one table both claim it, and neither deletes there.
/// </summary>
internal sealed class StoreClaims(ISink sink, TargetContext context, SinkWriter writer) : IDisposable
{
    private const string NoteName = "claims";

    private readonly IClaimStore? _store = StoreOf(sink, context.Config);
    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>The full names of the tables whose claims this session has stored or found.</summary>
    private readonly HashSet<string> _stored = [];
    private Note _note = Note.Empty;

    private Claimant Own => field ??= new(context.Config);

    private IClaimStore Store => _store ?? throw new InvalidOperationException("The target stores no claims.");

    /// <summary>Null if the target stores no claims.</summary>
    public static IClaimStore? StoreOf(ISink sink, ConnectorConfig config) =>
        sink is IClaimingSink claiming && sink.IsKeyed(config) ? claiming.ClaimsOf(config) : null;

    /// <summary>Removes the claims of a pipeline that is deleted.</summary>
    public static async Task ForgetAsync(ISink sink, TargetContext context, CancellationToken cancellation)
    {
        using var store = StoreOf(sink, context.Config);
        var note = Note.Parse(await context.Notes.ReadAsync(NoteName, cancellation));
        if (store is not null && note.Holders is [.., var holder])
            await store.WriteAsync(holder, Removals(note.Places.Values), cancellation);
    }

    public async Task ReadAsync(CancellationToken cancellation) =>
        _note = Note.Parse(await context.Notes.ReadAsync(NoteName, cancellation));

    /// <summary>Call it before a copy or a first write.</summary>
    /// <exception cref="TableRefusedException">Another pipeline owns one of the tables.</exception>
    public Task ClaimAsync(IEnumerable<OwnedTable> tables, CancellationToken cancellation) =>
        InTurnAsync(() => ClaimAsync(PlacesOf(tables), cancellation), cancellation);

    /// <summary>The same for a table that a load may just have created, unless it has its claim.</summary>
    public Task ClaimCreatedAsync(OwnedTable table, CancellationToken cancellation) =>
        InTurnAsync(() => ClaimAsync(PlacesOf(Unstored([table])), cancellation), cancellation);

    /// <summary>Stores the missing claims of tables that the pipeline has written, as after an upgrade.</summary>
    public Task RenewAsync(IEnumerable<OwnedTable> tables, CancellationToken cancellation) =>
        InTurnAsync(() => StoreAsync(PlacesOf(Unstored(tables)), cancellation), cancellation);

    /// <summary>Releases the tables that a stored state no longer has. A copy of all tables may not list them yet.
    /// </summary>
    public Task FollowAsync(string json, CancellationToken cancellation) => InTurnAsync(() =>
    {
        var state = TargetState.Parse(json);
        var held = _note.Places.Where(it => state.CopiesAll is not null
            || state.Tables.GetValueOrDefault(it.Key) is { IsOwned: true, Phase: not TablePhase.Deselected });
        return HoldAsync(held.ToDictionary(), cancellation);
    }, cancellation);

    /// <summary>The name of another pipeline whose rows these tables may have; null if there is none.</summary>
    public async Task<string?> FindRivalAsync(IEnumerable<OwnedTable> tables, CancellationToken cancellation)
    {
        List<Rival> rivals = [];
        await InTurnAsync(async () => rivals = await RivalsAsync(PlacesOf(tables), cancellation), cancellation);
        return rivals is [var first, ..] ? Claimant.PipelineOf(first.Claim) : null;
    }

    public void Dispose()
    {
        _store?.Dispose();
        _turn.Dispose();
    }

    private static Dictionary<string, string?> Removals(IEnumerable<string> places) =>
        places.Distinct().ToDictionary(place => place, string? (_) => null);

    private Task InTurnAsync(Func<Task> step, CancellationToken cancellation) =>
        _store is null ? Task.CompletedTask : writer.RunAsync(isSlow: true, async () =>
        {
            await _turn.WaitAsync(cancellation);
            try
            {
                await step();
            }
            finally
            {
                _turn.Release();
            }
        }, cancellation);

    private IEnumerable<OwnedTable> Unstored(IEnumerable<OwnedTable> tables) =>
        tables.Where(table => !_stored.Contains(table.Names.FullName));

    /// <summary>Two tables of this pipeline in one place are refused elsewhere.</summary>
    private Dictionary<string, OwnedTable> PlacesOf(IEnumerable<OwnedTable> tables)
    {
        var places = new Dictionary<string, OwnedTable>();
        foreach (var table in tables)
        {
            if (Store.PlaceOf(table.RoutedTopic) is { } place)
                places.TryAdd(place, table);
        }
        return places;
    }

    private async Task ClaimAsync(Dictionary<string, OwnedTable> tables, CancellationToken cancellation)
    {
        var before = _note.Places;
        await RequireFreeAsync(tables, before, cancellation);
        var fresh = Unstored(tables.Values).ToList();
        await StoreAsync(tables, cancellation);
        try
        {
            await RequireFreeAsync(PlacesOf(fresh.Except(Unstored(fresh))), before, cancellation);
        }
        catch (TableRefusedException)
        {
            await HoldAsync(before, cancellation);
            throw;
        }
    }

    /// <summary>Pipelines that know each other through <see cref="SharedPlaces"/> keep each other's rows.</summary>
    /// <param name="held">The places that this pipeline has had before, by their tables' full names.</param>
    private async Task RequireFreeAsync(
        Dictionary<string, OwnedTable> tables, Dictionary<string, string> held, CancellationToken cancellation)
    {
        if (await RivalsAsync(tables, cancellation) is not [_, ..] rivals)
            return;
        var neighbours = (await context.NotesOfOthers(NoteName, cancellation))
            .SelectMany(it => Note.Parse(it.Value).Holders).ToHashSet();
        foreach (var (table, claim) in rivals)
        {
            var mayShare = !context.Config.Compatibility.RefusesSecondWriter || held.ContainsValue(claim.Place);
            if (mayShare && neighbours.Contains(claim.Holder))
                continue;
            var conflict = Own.ConflictOf(claim, table.Names, exists: true);
            throw new TableRefusedException(table.Names.FullName, conflict.Problem) { Remedy = conflict.Remedy };
        }
    }

    private async Task<List<Rival>> RivalsAsync(Dictionary<string, OwnedTable> tables, CancellationToken cancellation)
    {
        var claims = tables.Count == 0 ? [] : await Store.ReadAsync(tables.Keys, cancellation);
        return [.. claims.Select(claim => new Rival(tables[claim.Place], claim))
            .Where(it => !_note.Holders.Contains(it.Claim.Holder) && Own.IsRival(it.Claim, it.Table.Names))];
    }

    private async Task StoreAsync(Dictionary<string, OwnedTable> tables, CancellationToken cancellation)
    {
        if (tables.Count == 0)
            return;
        var places = new Dictionary<string, string>(_note.Places);
        foreach (var (place, table) in tables)
            places[table.Names.FullName] = place;
        await HoldAsync(places, cancellation);
        var texts = tables.ToDictionary(it => it.Key, string? (it) => Own.TextOf(it.Value.Names));
        var absent = await WriteAsync(Own.Holder, texts, cancellation);
        _stored.UnionWith(tables.Values.Select(table => table.Names.FullName));
        _stored.ExceptWith(absent.Select(place => tables[place].Names.FullName));
    }

    /// <summary>Notes these places, and releases all others. Another source makes the pipeline another holder.
    /// </summary>
    private async Task HoldAsync(Dictionary<string, string> places, CancellationToken cancellation)
    {
        var former = _note.Holders is [.., var last] ? last : Own.Holder;
        if (former == Own.Holder && places.ToHashSet().SetEquals(_note.Places))
            return;
        var released = former == Own.Holder ? _note.Places.Values.Except(places.Values) : _note.Places.Values;
        if (Removals(released) is { Count: > 0 } removals)
            await WriteAsync(former, removals, cancellation);
        _stored.IntersectWith(places.Keys);
        _note = new Note([.. _note.Holders.Except([Own.Holder]), Own.Holder], places);
        await context.Notes.WriteAsync(NoteName, StoredJson.Write(_note), cancellation);
    }

    /// <summary>A login that may write rows, but no claim, only gets a warning.</summary>
    private async Task<List<string>> WriteAsync(
        string holder, Dictionary<string, string?> claims, CancellationToken cancellation)
    {
        try
        {
            return await Store.WriteAsync(holder, claims, cancellation);
        }
        catch (ConnectorException refusal)
        {
            context.Found(new Finding("claim_not_stored",
                $"a pipeline of another server may not see that this one writes its tables: {refusal.Problem}",
                refusal.Remedy)
            { Severity = Severity.Hint });
            return [];
        }
    }

    private sealed record Rival(OwnedTable Table, StoredClaim Claim);

    /// <param name="Holders">Each that the pipeline has been, with the latest last. A restored target has earlier ones.
    /// </param>
    /// <param name="Places">By their tables' full names.</param>
    private sealed record Note(List<string> Holders, Dictionary<string, string> Places)
    {
        public static Note Empty { get; } = new([], []);

        public static Note Parse(string? json) => json is null ? Empty : StoredJson.Read<Note>(json);
    }
}
