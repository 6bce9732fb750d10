using Millrace.Connect;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Control;

/// <summary>Asks databases who they are. One that does not say it is unknown: other checks name the cause.</summary>
internal sealed class DatabaseIdentities(IConnectors connectors, CancellationToken cancellation)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    public static ConnectorException AreOne => new("the source and the target are one database", "give another target");

    /// <summary>
    /// Whether the URLs alone show one database. A provider's proxy may choose the server by the user, so products that
    /// have <see cref="SourceScheme.AreOneAsync"/> are asked if the users differ.
    /// </summary>
    public static bool HaveOneLogin(KnownDatabase known, DatabaseUrl url) =>
        known.Address == $"{url}" && (!url.Scheme.HasDefinitions || (known.User ?? url.User) == url.User);

    /// <summary>Whether a URL has a database's address, and its user is not known to lead to another.</summary>
    public async Task<bool> IsAtAsync(string connector, KnownDatabase known, DatabaseUrl url) =>
        known.Address == $"{url}" && (HaveOneLogin(known, url) || known.Identity is null
            || (await OfAsync(connector, url) ?? known.Identity) == known.Identity);

    public Task<string?> OfAsync(ConnectorConfig capture) =>
        AskAsync<string?>(async timeout => await SourceOf(capture).IdentityAsync(timeout));

    /// <param name="connector">A name that the caller may give to a connector.</param>
    public Task<string?> OfAsync(string connector, DatabaseUrl url) => AskAsync(
        async timeout => AsCapture(connector, url) is { } login ? await SourceOf(login).IdentityAsync(timeout) : null);

    /// <exception cref="ConnectorException">The pipeline would read what it writes.</exception>
    public async Task RequireTwoAsync(ConnectorConfig capture, DatabaseUrl target)
    {
        var scheme = connectors.Plugins.SourceOf(capture);
        if (await AskAsync(async timeout => AsCapture(capture.Name, target) is { } other
            && connectors.Plugins.SourceOf(other).GetType() == scheme.GetType()
            && await scheme.AreOneAsync(capture, other, timeout)))
            throw AreOne;
    }

    /// <summary>
    /// Whether a database has every transaction that a pipeline's target has. That shows a promoted replica to be the
    /// same database in a product whose identity is a server's.
    /// </summary>
    public Task<bool> ContinuesAsync(string pipeline, ConnectorConfig capture) => AskAsync(async timeout =>
    {
        var source = SourceOf(capture);
        using var state = new StateTopic(capture, connectors.BootstrapServers);
        return await state.ReportOfAsync(pipeline, timeout) is { Position: { } at }
            && await source.FindRewindAsync(source.Parse(at.Source), timeout) is null;
    });

    /// <exception cref="ConnectorException">A pipeline of that name has written it from another source.</exception>
    public Task RequireOwnAsync(
        Checkpoint checkpoint, string pipeline, KnownDatabase source, ConnectorConfig capture) =>
        new Namesake(pipeline, new(source.Address, source.Identity), SourceOf(capture))
            .RequireNoneAsync(checkpoint.Position, Core.TargetState.Parse(checkpoint.State), cancellation);

    /// <summary>
    /// Whether another pipeline's checkpoint is of this sink's source. An address alone does not show that, because it
    /// can be a local one. Nor does an identity, which a clone has too. Release 0.5.0 has stored neither.
    /// </summary>
    public async Task<bool> IsOfSourceAsync(Checkpoint other, ConnectorConfig sink, ConnectorConfig capture)
    {
        var source = PipelineDefinition.Of(sink.Given, capture.Given).Source;
        var (own, state) = (new Core.SourceName(source.Address, source.Identity), Core.TargetState.Parse(other.State));
        if ((state.Source?.Address ?? own.Address) != own.Address)
            return false;
        return own.Identity is not null && state.Source?.Identity is not null ? state.Source == own : await AskAsync(
            timeout => new Namesake(sink.Name, own, SourceOf(capture)).FitsSourceAsync(other.Position, state, timeout));
    }

    private ICopySource SourceOf(ConnectorConfig capture) =>
        ((ICapturePlugin)connectors.Plugins.Of(capture.Given)).CopySourceOf(capture, _ => { });

    /// <summary>Null if the product cannot be a source.</summary>
    private ConnectorConfig? AsCapture(string connector, DatabaseUrl url)
    {
        if (connectors.Plugins.PluginOf(ConnectorType.Source, url.Scheme.Name) is not { } plugin)
            return null;
        return connectors.Preview(new Dictionary<string, string>
        {
            [CaptureProperties.Name] = connector,
            [CaptureProperties.ConnectorClass] = plugin.Class,
            [CaptureProperties.TopicPrefix] = "identity",
        }.With(connectors.Plugins.SourceOf($"{url}").LoginOf(url))).Config;
    }

    private async Task<T?> AskAsync<T>(Func<CancellationToken, Task<T>> ask)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Timeout);
        try
        {
            return await ask(timeout.Token);
        }
        catch (Exception) when (!cancellation.IsCancellationRequested) // Each driver has its own exceptions.
        {
            return default;
        }
    }
}
