using Millrace.Connect.Runtime;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Cutover;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Verifying;
using Millrace.Web.Access;

namespace Millrace.Web.Ui.Pipelines;

/// <summary>The operations on pipelines, each with the rule and the audit entry of its REST route.</summary>
internal sealed class PipelineCalls(IConnectors connectors, Caller caller, ConsoleSource source)
{
    private readonly PipelineControl _control = new(connectors) { SqlReaderOf = source.Sql.ReaderOfAsync };
    private readonly CutoverControl _cutover = new(connectors);

    /// <param name="name">The pipeline to change; null to create one.</param>
    public Task<PipelinePlan> DefineAsync(
        string? name, PipelineRequest request, bool isDryRun, CancellationToken cancellation) => name is null
        ? CallAsync("POST /pipelines", "", () => _control.CreateAsync(request, isDryRun, cancellation))
        : CallAsync("PATCH /pipelines/{name}", name, () => _control.AlterAsync(name, request, isDryRun, cancellation));

    public Task PauseAsync(string name) =>
        ChangeAsync("PUT /pipelines/{name}/pause", name, () => _control.PauseAsync(name));

    public Task ResumeAsync(string name) =>
        ChangeAsync("PUT /pipelines/{name}/resume", name, () => _control.ResumeAsync(name));

    public Task ResyncAsync(string name, IReadOnlyList<string> tables, bool overwritesTarget = false) =>
        ChangeAsync("POST /pipelines/{name}/resync", name, () => _control.ResyncAsync(name, tables, overwritesTarget));

    public Task<PipelineVerdict> VerifyAsync(string name, bool repairs, CancellationToken cancellation) =>
        CallAsync("POST /pipelines/{name}/verify", name,
            () => repairs ? _control.RepairAsync(name, cancellation) : _control.VerifyAsync(name, cancellation));

    public Task<IReadOnlyList<string>> DeleteAsync(string name) => CallAsync("DELETE /pipelines/{name}", name,
        async () => (await _control.DeleteAsync(name, keepsCapture: false, CancellationToken.None)).Warnings);

    public Task<CutoverOutlook> OutlookAsync(string name, CancellationToken cancellation) =>
        CallAsync("GET /pipelines/{name}/diff", name, () => _cutover.OutlookAsync(name, cancellation));

    public Task<PipelineDiff> DiffAsync(string name, CancellationToken cancellation) =>
        CallAsync("GET /pipelines/{name}/diff", name, () => _cutover.DiffAsync(name, cancellation));

    public Task CutOverAsync(
        string name, CutoverRequest request, Func<CutoverEvent, Task> notify, CancellationToken cancellation) =>
        ChangeAsync(
            "POST /pipelines/{name}/cutover", name, () => _cutover.RunAsync(name, request, notify, cancellation));

    public Task ConfirmAsync(string name, CancellationToken cancellation) =>
        ChangeAsync("PUT /pipelines/{name}/cutover/confirm", name, () => _cutover.ConfirmAsync(name, cancellation));

    public Task UndoAsync(string name) =>
        ChangeAsync("DELETE /pipelines/{name}/cutover", name, () => _cutover.UndoAsync(name, CancellationToken.None));

    private Task<bool> ChangeAsync(string route, string name, Func<Task> change) => CallAsync(route, name, async () =>
    {
        await change();
        return true;
    });

    private async Task<T> CallAsync<T>(string route, string name, Func<Task<T>> call)
    {
        if (route.Split(' ') is not [var method, var template] || RouteTable.Find(method, template) is not { } rule)
            throw new ArgumentException($"{route} has no rule.", nameof(route));
        var action = route.Replace("{name}", name, StringComparison.Ordinal);
        if (rule.Missing(caller, name) is { } missing)
            throw new UnauthorizedAccessException(caller.Deny(action, missing));
        if (method != "GET")
            await caller.AuditChangeAsync(action, on: null, "requested in the console");
        return await Task.Run(call);
    }
}
