using Millrace.Demo;
using Millrace.Demo.Playgrounds;

namespace Millrace.Commands.Background;

/// <summary>
/// The databases and the application of <c>up --sample</c>: a playground without its server. They are kept while the
/// server has a pipeline, a source or a connector, which would fail with new databases.
/// </summary>
internal sealed class BackgroundSample(BackgroundFiles files)
{
    public const string PortOption = "--sample-port";

    /// <summary>Whether the directory has a sample, even if the system has removed its databases.</summary>
    public bool Exists => File.Exists(files.Sample);

    /// <summary>Returns null unless this directory's sample runs.</summary>
    public async Task<PlaygroundResponse?> DescribeAsync() =>
        SampleLink.Read(files.Sample) is { } link && await SendAsync(PlaygroundRequest.Describe) is { } running
        && running.Folder == link.Folder() ? running : null;

    /// <summary>Starts the kept sample, or creates one if it is wanted. Returns null if there is neither.</summary>
    /// <param name="port">Null for the kept sample's port, or else the default.</param>
    /// <exception cref="DemoException">It cannot start.</exception>
    public async Task<PlaygroundResponse?> StartAsync(bool isWanted, int? port)
    {
        var kept = SampleLink.Read(files.Sample);
        if (kept is null && Exists)
        {
            File.Delete(files.Sample);
            Console.Error.WriteLine("warning: the sample's former databases are gone. Delete the pipelines and "
                + "sources that used them; 'millrace status' lists them.");
        }

        if (kept is null && !isWanted)
            return null;
        if (await SendAsync(PlaygroundRequest.Describe) is not null)
        {
            throw new DemoException("A playground, or the sample of another data directory, runs already. Stop it "
                + "with 'millrace playground stop', which deletes its databases, or with its 'millrace down'.");
        }

        var chosen = kept?.Port ?? port ?? PlaygroundPorts.Default.Postgres;
        if (!FreePort.IsFree(chosen))
        {
            throw new DemoException($"The sample's PostgreSQL cannot listen on port {chosen}. Stop what uses the port"
                + (kept is null ? $", or give another with {PortOption}." : "."));
        }

        if (kept is null)
            SampleLink.Create(files.Sample, chosen);
        string[] host = ["playground", PlaygroundCommand.HostOption, PlaygroundCommand.SampleOption, files.Sample];
        if (await PlaygroundControl.LaunchAsync(host, Console.Error.WriteLine, CancellationToken.None)
            && await DescribeAsync() is { } started)
            return started;
        await StopAsync(keeps: kept is not null);
        throw new DemoException("The sample has not started.");
    }

    /// <summary>Returns the directory of the databases if they are kept; otherwise null.</summary>
    public async Task<string?> StopAsync(bool keeps)
    {
        var folder = SampleLink.Read(files.Sample)?.Folder();
        if (await DescribeAsync() is not null)
            await SendAsync(keeps ? PlaygroundRequest.Suspend : PlaygroundRequest.Stop);
        if (keeps)
            return folder;
        if (Directory.Exists(folder))
            Directory.Delete(folder, recursive: true);
        File.Delete(files.Sample);
        return null;
    }

    private static Task<PlaygroundResponse?> SendAsync(PlaygroundRequest request) =>
        PlaygroundControl.SendAsync(request, CancellationToken.None);
}
