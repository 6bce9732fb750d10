using Millrace.Integration.Life.Databases;

namespace Millrace.Integration.Life;

/// <summary>The server is lost when its targets are ahead of its backup, and is restored.</summary>
internal sealed class ServerLoss(Scene scene, Judge judge, Random random)
{
    private Application Application => scene.Application;

    public async Task HappenAsync()
    {
        var strike = judge.Strike;
        judge.Strike = null;
        var (early, late) = (NewLedgerRow(), NewLedgerRow());
        await CommitAsync(early);
        await ArriveAsync();
        await scene.User.RunAsync("backup", "now");
        await CommitAsync(late, new Delete(Table.Ledger, early.Row));
        await LiveAsync(mayRename: true);
        await ArriveAsync();

        // Only the targets may know of these two rows' changes: the source ends as the backup has it.
        scene.User.ForgetFixes();
        await RestoreAsync(early, new Delete(Table.Ledger, late.Row));
        judge.Strike = strike;
    }

    /// <summary>Loses the server at once.</summary>
    public Task RestoreAsync(params Change[] meanwhile)
    {
        scene.Note("lose Millrace's machines");
        return scene.Millrace.RestoreAsync(async () =>
        {
            await CommitAsync(meanwhile);
            await LiveAsync(mayRename: false);

            // A capture confirms its position only after some seconds, for which a history does not wait.
            if (scene.Source is PostgresDatabase postgres && !random.OneIn(3))
            {
                scene.Note("the slot is beyond the backup");
                await postgres.AdvanceSlotsAsync();
            }

            scene.Note("millrace restore");
        });
    }

    private Insert NewLedgerRow() => Application.NewRow(Table.Ledger, Application.NewNumber());

    private Task CommitAsync(params Change[] changes) =>
        Application.Writer.SuspendedAsync(() => Application.CommitAsync(changes));

    private async Task LiveAsync(bool mayRename)
    {
        await Application.WriteAsync(8);
        if (random.OneIn(2))
            await new SchemaChanges(scene, random).MigrateAsync(mayRename);
    }

    private Task ArriveAsync() => Application.Writer.SuspendedAsync(async () =>
    {
        await judge.CatchUpAsync();
        await scene.Sinks.ConcludeAsync();
    });
}
