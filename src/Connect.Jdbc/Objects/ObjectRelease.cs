using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Objects;

/// <summary>Turns on what a deleted pipeline has turned off. It needs only the target.</summary>
internal static class ObjectRelease
{
    private const string DisabledTriggers = """
        SELECT concat_ws('.', nspname, relname, tgname),
          format('ALTER TABLE %I.%I ENABLE TRIGGER %I', nspname, relname, tgname)
        FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid JOIN pg_namespace n ON n.oid = relnamespace
        WHERE tgenabled = 'D'
        """;

    public static async Task<TargetRelease> RunAsync(
        Database database, IOriginStore store, CancellationToken cancellation)
    {
        var ledger = await ObjectLedger.ReadAsync(store, cancellation);
        if (ledger is { Restorations: null, Withheld: { } listed } && database.Settings.Url.Product == Product.Postgres)
            ledger = await UpgradedAsync(ledger, listed.Split(", "), database, cancellation);
        var editor = new ObjectEditor(database, new StepRunner(database, _ => { }, found: null, altered: null));
        foreach (var (kind, name, sql, session) in ledger.Restorations ?? [])
            await editor.TryAsync(new DatabaseObject(kind, name, "") { Session = session }, sql, cancellation);
        await new StoppedJobs(store).RestoreAsync(editor, cancellation);
        var staysPassive = ledger.Withheld is { } withheld && NamesSwitch(withheld);
        return new([.. editor.Refusals.Values], ledger.Withheld) { StaysPassive = staysPassive };
    }

    /// <summary>Whether a kind, or a list of objects, names a state that only an activation turns on.</summary>
    public static bool NamesSwitch(string text) => text.Contains(Kinds.ForcedRowSecurity, StringComparison.Ordinal)
        || text.Contains(Kinds.EnabledEvent, StringComparison.Ordinal);

    /// <summary>Release 0.5.0 has stored only a list for people, which ends with "and N more" if it is long.</summary>
    private static async Task<ObjectLedger> UpgradedAsync(
        ObjectLedger ledger, string[] listed, Database database, CancellationToken cancellation)
    {
        var isCut = listed[^1].EndsWith(" more", StringComparison.Ordinal);
        var restorations =
            from row in await database.QueryAsync(DisabledTriggers, cancellation)
            where ledger.Objects.ContainsKey($"{Kinds.Trigger} {row[0]}")
            where isCut || listed.Contains($"{Kinds.EnabledTrigger} {row[0]}")
            select new Restoration(Kinds.EnabledTrigger, row[0]!, row[1]!);
        var rest = listed.Where(it => !it.StartsWith(Kinds.EnabledTrigger, StringComparison.Ordinal)).ToList();
        return ledger with { Restorations = [.. restorations], Withheld = rest is [] ? null : string.Join(", ", rest) };
    }
}
