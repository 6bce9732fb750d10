using Millrace.Integration.Commands;

namespace Millrace.Integration.Restoring;

/// <summary>Which restores of a prefix in its original place are rehearsals.</summary>
public sealed class RehearsalTests
{
    [Fact]
    public Task AFlagMakesOneAndItsBackupIsOneToo() => RestoreAsync("--rehearse", isRehearsal: true);

    [Fact]
    public Task NeitherStoppedConnectorsNorALinkMakeOne() => RestoreAsync("--stop-connectors", isRehearsal: false);

    private static async Task RestoreAsync(string flag, bool isRehearsal)
    {
        using var bucket = new Bucket();
        await using var old = await bucket.StartAsync("old");
        await old.Terminate();
        var link = Directory.CreateSymbolicLink(bucket.PathOf("link"), "store");

        await InProcess.Run("", "restore", $"file://{link.FullName}/", "--data", bucket.PathOf("new"), flag);
        await using var restored = await bucket.StartAsync("new");
        await restored.Terminate();

        Assert.Equal(isRehearsal, restored.Errors.Contains("This node rehearses a restore"));
        Assert.Equal(isRehearsal, (await bucket.RunAsync(0, "--dry-run")).Contains("counts as a rehearsal"));
    }
}
