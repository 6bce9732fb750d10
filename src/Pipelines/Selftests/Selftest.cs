using System.Diagnostics;
using Millrace.Connect;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Selftests;

/// <summary>Runs the contract of a pipeline's target against a user's service, in a scratch place. Single use.
/// </summary>
public sealed class Selftest
{
    private const int MaxDetailLength = 2000;

    /// <summary>Hiding a password that is as short as a word of a message would reveal it.</summary>
    private const int MinHiddenLength = 9;

    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(5);

    /// <summary>A request that is cut off could create a table after the cleanup, so a step may finish first.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);

    private readonly string _name = PipelineSettings.SelftestPrefix + $"{Guid.NewGuid():N}"[..8];
    private readonly List<StepResult> _results = [];
    private readonly DatabaseUrl _url;
    private readonly ScratchPlace _place;

    /// <summary>Connects to nothing.</summary>
    /// <exception cref="ConnectorException">The URL is wrong.</exception>
    public Selftest(ConnectorPlugins plugins, string url, string? password)
    {
        _url = DatabaseUrl.OfTarget(plugins, url, password);
        _place = new ScratchPlace(plugins, _url, _name);
        Parts = [new TargetSteps(_place)];
        if (plugins.PluginOf(ConnectorType.Source, _url.Scheme.Name)?.Load()
            is not CapturePlugin { Kind: ISelftestSource source })
            return;
        var capture = SourceProperties.Of(plugins, _name, DatabaseUrl.OfSource(plugins, url, password),
            new PipelineRequest(url, url) { Tables = [$"{_name}_source"] });
        Parts.Add(source.NewSelftest(plugins.Validate(ScratchPlace.Resolved(capture)), _name));
    }

    /// <summary>Where the test writes. Its tables for staging and offsets are derived from that name.</summary>
    public string Place =>
        $"{(_url.Scheme.KeepsSchemas ? "schema" : "prefix")} {_place.Prefix} in {_url}";

    /// <summary>Receives each step when it has ended.</summary>
    public Action<StepResult> Ended { get; init; } = _ => { };

    internal List<ISelftestPart> Parts { get; }

    /// <param name="stop">Ends the steps, but not the cleanup.</param>
    public async Task<SelftestReport> RunAsync(CancellationToken stop)
    {
        using var stopped = new CancellationTokenSource();
        await using var stopping = stop.Register(() => stopped.CancelAfter(Grace));
        foreach (var part in Parts)
        {
            try
            {
                await RunAsync(part, stop, stopped.Token);
            }
            finally
            {
                await RunAsync(new(part.Cleanup, token => RemoveAsync(part, token)), CancellationToken.None);
            }
        }
        if (stop.IsCancellationRequested)
            Add(new StepResult("remaining steps", StepOutcome.Failed, 0, "the test was interrupted"));
        return new SelftestReport($"{_url}", _place.Prefix, _results, [.. _place.Warnings.Select(Shown).Distinct()]);
    }

    private async Task RunAsync(ISelftestPart part, CancellationToken stop, CancellationToken cancellation)
    {
        var isReady = true;
        foreach (var step in part.Steps.TakeWhile(_ => !stop.IsCancellationRequested))
        {
            var needsRecovery = !isReady;
            isReady = await RunAsync(step with { RunAsync = AfterRecoveryAsync }, cancellation);

            async Task<string?> AfterRecoveryAsync(CancellationToken token) =>
                !needsRecovery || await part.TryRecoverAsync(token) ? await step.RunAsync(token)
                : throw new SelftestException("it needs an earlier step", StepOutcome.Skipped);
        }
    }

    /// <summary>Returns whether the step has passed.</summary>
    private async Task<bool> RunAsync(SelftestStep step, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(StepTimeout);
        var watch = Stopwatch.StartNew();
        var running = step.RunAsync(timeout.Token).WaitAsync(timeout.Token);
        await ((Task)running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var (outcome, detail) = running.Exception?.InnerException switch
        {
            SelftestException wrong => (wrong.Outcome, wrong.Message),
            { } error => (StepOutcome.Failed, error.Message),
            _ when running.IsCompletedSuccessfully => (StepOutcome.Passed, await running),
            _ => (StepOutcome.Failed, cancellation.IsCancellationRequested ? "interrupted" : "it has timed out"),
        };
        Add(new(step.Name, outcome, Math.Round(watch.Elapsed.TotalSeconds, 1), detail is null ? null : Shown(detail)));
        return outcome == StepOutcome.Passed;
    }

    private async Task<string?> RemoveAsync(ISelftestPart part, CancellationToken cancellation)
    {
        try
        {
            await part.RemoveAsync(cancellation);
            return null;
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            throw new SelftestException($"remove what is left under the {Place} yourself: {failure.Message}");
        }
    }

    private void Add(StepResult result)
    {
        _results.Add(result);
        Ended(result);
    }

    /// <summary>A service's message may quote a request.</summary>
    private string Shown(string message)
    {
        var secrets = _place.Context.Config.Given.Concat(_url.Query)
            .Where(it => Secrets.Shown(it.Key, it.Value) != it.Value).Select(it => it.Value).Append(_url.Password)
            .Where(secret => secret.Length >= MinHiddenLength).OrderByDescending(secret => secret.Length);
        foreach (var secret in secrets.SelectMany(it => (string[])[it, Uri.EscapeDataString(it)]))
            message = message.Replace(secret, Secrets.Hidden, StringComparison.Ordinal);
        message = string.Join(' ', message.Split('\n', StringSplitOptions.TrimEntries));
        return message.Length > MaxDetailLength ? $"{message[..MaxDetailLength]}..." : message;
    }
}
