using Millrace.Base;
using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Connect.Jdbc.Postgres.Objects;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Cutover;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Objects;

/// <summary>The cutover's step for all that a dump of the schema shows. Between products it only names.</summary>
internal sealed class ObjectStep(Database database, CutoverContext context, IOriginStore store) : ICutoverStep
{
    private const int ReadAttempts = 3;
    private const int MaxOutdatedReadings = 10;

    /// <summary>Bounds the locks that one transaction holds.</summary>
    private const int RenamesPerTransaction = 50;

    private readonly ObjectReader? _reader = ObjectReaders.Of(database, context.Target.Source, context.Target.Capture);

    public async Task<IReadOnlyList<Difference>> DifferencesAsync(CancellationToken cancellation)
    {
        Invariant.That(context.Target.Source is not null, "a cutover knows its source's product");
        if (_reader is null)
            return [];
        var catalogs = await ReadAsync(_reader, cancellation);
        if (!_reader.CanCopy)
            return [.. Untranslated(catalogs)];
        var ledger = await ObjectLedger.ReadAsync(store, cancellation);
        if (catalogs.OnlyNamed is null)
            ledger.NoteRead(catalogs);
        return new ObjectDifference(catalogs, ledger).All();
    }

    public Task PrepareAsync(CancellationToken cancellation) => ReconcileAsync(ObjectPhase.Cutover, cancellation);

    public Task CompleteAsync(CancellationToken cancellation)
    {
        if (_reader is null && context.Target.Source?.HasDocuments == false)
            context.Report("not copied and not compared: the source's views, triggers, routines and grants");
        return ReconcileAsync(ObjectPhase.Completion, cancellation);
    }

    public Task ActivateAsync(CancellationToken cancellation) => ReconcileAsync(ObjectPhase.Activation, cancellation);

    public async Task DeactivateAsync(CancellationToken cancellation)
    {
        if (_reader is not { CanCopy: true })
            return;
        var editor = new ObjectEditor(database, context.Target);
        var (catalogs, ledger) = await BeginAsync(editor, async () =>
        {
            var read = await ReadAsync(_reader, cancellation);
            RequireRestorable(read);
            return read;
        }, cancellation);
        var following = ledger with { IsActive = false, CompletedAt = null };

        // The way back must know the shared objects before the application can drop one.
        foreach (var wanted in catalogs.Wanted.Values.Where(it => it.Obstacle is null && context.IsOriginal(it.Name)))
        {
            if (catalogs.Present.TryGetValue(wanted.Key, out var present))
                following.NoteOriginal(wanted, present);
        }
        if (catalogs.OnlyNamed is null)
            following.NoteRead(catalogs);
        var passive = new Reconciliation(database, editor, store, catalogs, following) { Phase = ObjectPhase.Cutover };
        await passive.DeactivateAsync(cancellation);
        if ((editor.Refusals.Values.FirstOrDefault() ?? (ledger.IsActive ? catalogs.OnlyNamed : null)) is { } problem)
        {
            await database.AbortAsync(cancellation);
            throw new ConnectorException($"cannot turn off what would act on copied rows: {problem}",
                "remove the cause, and repeat the command");
        }
        await passive.CommitAsync(cancellation);
    }

    private static void RequireRestorable(ObjectCatalogs catalogs)
    {
        if (catalogs.Wanted.Values.FirstOrDefault(it =>
            it is { Phase: ObjectPhase.Activation, Obstacle: not null } && catalogs.Present.ContainsKey(it.Key))
            is { } lost)
            throw new ConnectorException($"the {lost.Kind} {lost.Name} would act on copied rows, and could not be "
                + $"created again once it is dropped: {lost.Obstacle}", "remove the cause, and repeat the command");
    }

    private async Task<ObjectCatalogs> ReadAsync(ObjectReader reader, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var catalogs = await reader.ReadAsync(cancellation);
                catalogs.Adopts = new PipelineSettings(context.Target.Config.Given).Adopts;
                return catalogs;
            }
            catch (IOException) when (attempt < ReadAttempts)
            {
                // A migration may have been in the way.
            }
        }
    }

    /// <summary>
    /// Begins an editor's work with catalogs that are as new as the ledger. The pipeline follows the source's objects
    /// during a cutover too, so a reading is repeated if the ledger has changed meanwhile.
    /// </summary>
    private async Task<(ObjectCatalogs Catalogs, ObjectLedger Ledger)> BeginAsync(
        ObjectEditor editor, Func<Task<ObjectCatalogs>> read, CancellationToken cancellation)
    {
        for (var outdated = 0; outdated < MaxOutdatedReadings; outdated++)
        {
            var earlier = await ObjectLedger.ReadAsync(store, cancellation);

            // The lock comes after the reading, because a migration may wait for it while it blocks pg_dump.
            var catalogs = await read();
            await editor.BeginAsync(isUrgent: false, cancellation);
            var ledger = await ObjectLedger.ReadAsync(store, cancellation);
            if (ledger.Encode() == earlier.Encode())
                return (catalogs, ledger);
            await database.AbortAsync(cancellation);
        }
        throw new ConnectorException("the pipeline keeps changing the target's objects, as the source does its own",
            "stop the source's migrations, and repeat the command");
    }

    private IEnumerable<Difference> Untranslated(ObjectCatalogs catalogs) => catalogs.Wanted.Values
        .Where(it => it.IsReprinted || it.Kind == Kinds.RowSecurity)
        .Select(it => new Difference(it.Kind, it.Name, $"it is not translated for {database.Dialect.Product}"))
        .Append(catalogs.Unseen).OfType<Difference>().Distinct();

    private async Task ReconcileAsync(ObjectPhase phase, CancellationToken cancellation)
    {
        // After a switch, the target's objects are the newer ones.
        if (_reader is not { CanCopy: true } || (context.Target.IsActive && phase != ObjectPhase.Activation))
            return;
        var editor = new ObjectEditor(database, context.Target);
        var (catalogs, ledger) = await BeginAsync(editor, async () =>
        {
            var read = await ReadAsync(_reader, cancellation);
            var hasRenamed = phase == ObjectPhase.Cutover && await RenamePartitionIndexesAsync(read, cancellation);
            return hasRenamed ? await ReadAsync(_reader, cancellation) : read;
        }, cancellation);
        if (phase == ObjectPhase.Activation && catalogs.OnlyNamed is null)
        {
            // MySQL commits each statement, and the pipeline must not undo one.
            ledger = ledger with { IsActive = true };
            await ledger.WriteAsync(store, cancellation);
        }
        List<string> outdated = [];
        if (phase == ObjectPhase.Completion)
        {
            await using var source = await _reader.OpenSourceAsync(cancellation);
            ledger = ledger with { CompletedAt = await _reader.FingerprintAsync(source, cancellation) };
            outdated = await EmptyAsync(catalogs, ledger, editor, cancellation);
        }
        await new Reconciliation(database, editor, store, catalogs, ledger) { Phase = phase }.RunAsync(cancellation);
        if (outdated.Find(editor.Refusals.ContainsKey) is { } key)
            throw new ConnectorException(editor.Refusals[key], "remove the cause, and run the cutover again");
        foreach (var refusal in editor.Refusals.Values)
            context.Target.Found(ObjectDifference.Warning(refusal, "remove the cause, and run the cutover again"));
        if (phase == ObjectPhase.Completion && catalogs.Note is { } note)
            context.Report(note);
    }

    /// <summary>Returns whether an index has a new name. A refused rename stays a difference.</summary>
    private async Task<bool> RenamePartitionIndexesAsync(ObjectCatalogs catalogs, CancellationToken cancellation)
    {
        var editor = new ObjectEditor(database, context.Target);
        foreach (var renames in PartitionIndexNames.Renames(catalogs).Chunk(RenamesPerTransaction))
        {
            await editor.BeginAsync(isUrgent: false, cancellation);
            foreach (var (subject, sql) in renames)
                await editor.TryAsync(subject, sql, cancellation);
            await database.EndAsync(cancellation);
        }
        return editor.Statements > 0;
    }

    /// <summary>
    /// Empties the pipeline's materialized views, so that each is refreshed or else stays a difference. Returns the
    /// keys of the contents that remain, which no difference would show to be outdated.
    /// </summary>
    private static async Task<List<string>> EmptyAsync(
        ObjectCatalogs catalogs, ObjectLedger ledger, ObjectEditor editor, CancellationToken cancellation)
    {
        if (catalogs.OnlyNamed is null)
            ledger.NoteRead(catalogs);
        var (remaining, difference) = (new List<string>(), new ObjectDifference(catalogs, ledger));
        foreach (var contents in catalogs.Wanted.Values.Where(it => it is { Kind: Kinds.Contents, Obstacle: null }))
        {
            if (difference.IsTaken(contents) || !catalogs.Present.Remove(contents.Key))
                continue;
            var isOurs = ledger.Objects.ContainsKey(contents.Parent ?? "");
            if (!isOurs || !await editor.TryAsync(contents, contents.Drop, cancellation))
                remaining.Add(contents.Key);
        }
        return remaining;
    }
}
