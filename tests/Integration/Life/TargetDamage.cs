using Millrace.Integration.Life.Databases;

namespace Millrace.Integration.Life;

/// <summary>Writes to the target behind the pipeline's back. Only a comparison has to find that.</summary>
internal sealed class TargetDamage(Scene scene, Judge judge, Random random)
{
    private Application Application => scene.Application;

    public async Task DamageAsync()
    {
        var table = random.Pick(scene.Copied);
        var drops = !Application.IsParent(table) && random.OneIn(3);
        await HarmAsync(table, drops ? DropAsync : ChangeRowsAsync);

        // The user runs only what the status names, so the step fails if the status stays healthy.
        await (scene.ComparesSteadily ? judge.UntilDamageIsFoundAsync() : RepairAsync());
    }

    public async Task RefuseRowAsync()
    {
        var lacksLargeValues = scene.Source is PostgresDatabase && scene.Copied.Contains(Application.Documents);
        if (lacksLargeValues && random.OneIn(2))
            await HarmAsync(Application.Documents, RemoveLargeValueAsync);
        else
            await HarmAsync(Application.Accounts, TakeEmailAsync);
        // A target that has not refused the row is merely damaged.
        if (!scene.User.HasFixed)
            await RepairAsync();
    }

    private async Task HarmAsync(Table table, Func<Table, Task> harm)
    {
        // Cascades carry the damage to the children.
        var damaged = scene.Copied.Where(it => it == table || it.Parent == table || it.Parent?.Parent == table)
            .ToList();
        scene.Reader.Excuse(damaged);
        await Application.Writer.SuspendedAsync(async () =>
        {
            await judge.CatchUpAsync();
            await harm(table);
        });
        await judge.SettleAsync(damaged);
    }

    private async Task RepairAsync()
    {
        if (scene.Definition.Policies.ContainsKey("--verify-every"))
            await judge.UntilDamageIsFoundAsync();
        else
            scene.User.Start("pipeline", "verify", User.Pipeline, "--repair");
    }

    private async Task DropAsync(Table table)
    {
        scene.Note($"target: drop {table.Name}");
        await scene.Target.DropAsync(scene.CopyOf(table, await scene.Target.TablesAsync()));
    }

    private async Task ChangeAsync(params IEnumerable<Change> changes)
    {
        var listed = await scene.Target.TablesAsync();
        await scene.Target.CommitAsync(changes.Select(it => it with { Table = scene.CopyOf(it.Table, listed) }));
    }

    private async Task ChangeRowsAsync(Table table)
    {
        var rows = await Application.NumbersAsync(table);
        List<Change> changes =
        [
            StrayRow(table),
            .. rows.Take(1).Select(row => new Update(table, row, new() { ["amount"] = 0L })),
            .. rows.TakeLast(2).Select(row => new Delete(table, row)),
        ];
        var described = changes.Select(change => $"{change.GetType().Name} {change.Row}");
        scene.Note($"target: in {table.Name}, {string.Join(", ", described)}");
        await ChangeAsync(changes);
    }

    private async Task RemoveLargeValueAsync(Table table)
    {
        var row = random.Pick<int>(await Application.NumbersAsync(table));
        scene.Note($"target: delete row {row} of {table.Name}; source: update it, but not its large value");
        await ChangeAsync(new Delete(table, row));
        await Application.CommitAsync(new Update(table, row, new() { ["amount"] = 1L }));
    }

    private async Task TakeEmailAsync(Table table)
    {
        var stray = StrayRow(table);
        var refused = Application.NewRow(table, Application.NewNumber());
        stray.Values["email"] = refused.Values["email"] = $"z{stray.Row}@example.com";
        scene.Note($"target: insert row {stray.Row} into {table.Name}; source: insert {refused.Row} with its email");
        if (scene.Target is MongoDatabase mongo)
            await mongo.GuardEmailsAsync(table);
        await ChangeAsync(stray);
        await Application.CommitAsync(refused);
    }

    private Insert StrayRow(Table table)
    {
        var row = Application.NewRow(table, Application.NewNumber());
        row.Values.Remove(Definition.OptionalColumn);
        return row;
    }
}
