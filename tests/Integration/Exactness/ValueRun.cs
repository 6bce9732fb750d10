using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Millrace.Shared;

namespace Millrace.Integration.Exactness;

/// <summary>
/// Takes the cases of one source, in one mode, through one converter into targets, and judges each cell. A cell is
/// equal to the source's, or refused with a dead letter that names its field. Anything else is a fault.
/// </summary>
/// <param name="name">The source's topic.prefix, which is also part of each connector's name.</param>
/// <param name="modes">The source's properties beside event.profile=exact, as key=value.</param>
internal sealed class ValueRun(
    MillraceServer server, ValueSource source, IReadOnlyList<ColumnCase> cases, string name, string converter,
    string[] modes) : IDisposable
{
    private readonly HttpClient _http = new() { BaseAddress = new Uri($"http://{server.Http}/connectors/") };
    private readonly Dictionary<string, List<Cell>> _expected = [];

    /// <summary>Starts the source, and changes the tables once it streams.</summary>
    public async Task CaptureAsync()
    {
        await source.CreateAsync(cases);
        await PutAsync(name, source.Properties, ["event.profile=exact", .. modes]);
        await UntilAsync(name, () => Task.FromResult(
            Connect.TopicReader.Topics(server.Bootstrap, topic => topic == TopicOf(cases[^1])).Count > 0));
        await source.ChangeAsync(cases);
        foreach (var column in cases)
            _expected[column.Table] = await source.ReadAsync(column);
    }

    /// <summary>Returns the faults of a target, each as a line.</summary>
    public async Task<List<string>> CompareAsync(ValueTarget target)
    {
        var sink = $"{name}-{target.Name}";
        await PutAsync(sink, target.Properties,
        [
            $"topics={string.Join(',', cases.Select(TopicOf))}", "errors.tolerance=all",
            $"errors.deadletterqueue.topic.name={sink}-refused",
        ]);
        var faults = new List<string>();
        foreach (var column in cases)
        {
            List<Cell> found = [];
            List<JsonNode> refusals = [];
            await UntilAsync(sink, async () =>
            {
                found = await target.Read(TopicOf(column));
                var missing = Missing(column, found).Count;
                refusals = missing == 0 ? [] : await RefusalsAsync(sink, column);
                return refusals.Count >= missing + (IsUpdatedRowMissing(column, found) ? 1 : 0);
            }, () => $"{column.Type} lacks the rows {string.Join(", ", Missing(column, found).Select(it => it.Id))}");
            faults.AddRange(Faults(target, column, found, refusals)
                .Select(fault => $"{target.Name}, {column.Type}: {fault}").Distinct());
        }
        await _http.DeleteAsync(sink);
        return faults;
    }

    public Task StopAsync() => _http.DeleteAsync($"{name}?purge=true");

    public void Dispose() => _http.Dispose();

    private static string Shown(string? value) =>
        (value is { Length: > 70 } ? value[..70] + "..." : value ?? "NULL").ReplaceLineEndings("");

    private string TopicOf(ColumnCase column) => $"{name}.{source.Schema}.{column.Table}";

    /// <summary>The rows whose last change is not in the target.</summary>
    private List<Cell> Missing(ColumnCase column, List<Cell> found) => _expected[column.Table]
        .FindAll(cell => !found.Exists(other => other.Id == cell.Id && other.Updates == cell.Updates));

    /// <summary>Such a row has two dead letters.</summary>
    private bool IsUpdatedRowMissing(ColumnCase column, List<Cell> found) =>
        _expected[column.Table].Exists(cell => cell.Updates > 0 && !found.Exists(other => other.Id == cell.Id));

    private IEnumerable<string> Faults(ValueTarget target, ColumnCase column, List<Cell> found, List<JsonNode> refusals)
    {
        foreach (var refusal in refusals.Where(it => target.HasSourceTypes || (string?)it["field"] is not ['v', ..]))
            yield return $"refused, field {refusal["field"]}: {refusal["reason"]}";
        foreach (var cell in found.Where(cell => !cell.IsUnknown))
        {
            var expected = _expected[column.Table].Single(other => other.Id == cell.Id);
            var isEqual = target.HasSourceTypes ? cell.PostgresText == expected.PostgresText
                : (cell.Value is not null && cell.Value == expected.PostgresText)
                    || Forms.AreEqual(column.Family, column.IsArray, expected.Value, cell.Value);
            if (!isEqual)
                yield return $"{Shown(cell.Value)} instead of {Shown(expected.Value)}";
        }
    }

    private async Task<List<JsonNode>> RefusalsAsync(string sink, ColumnCase column) =>
    [
        .. (await _http.GetFromJsonAsync<JsonNode>($"{sink}/dead-letters?max=1000"))!["dead_letters"]!.AsArray()
            .OfType<JsonNode>().Where(letter => (string?)letter["topic"] == TopicOf(column)),
    ];

    private async Task PutAsync(string connector, Dictionary<string, string> given, string[] more)
    {
        var properties = new Dictionary<string, string>(given)
        {
            ["name"] = connector,
            ["key.converter"] = converter,
            ["value.converter"] = converter,
        };
        foreach (var pair in more.Select(property => property.Split('=', 2)))
            properties[pair[0]] = pair[1];
        using var response = await _http.PutAsJsonAsync($"{connector}/config", properties);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>Waits for a condition, and fails as soon as the source or a connector has failed.</summary>
    private async Task UntilAsync(string connector, Func<Task<bool>> condition, Func<string>? state = null)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        await Poll.Until(async () =>
        {
            if (await condition())
                return true;
            foreach (var running in (string[])[name, connector])
            {
                var status = await _http.GetStringAsync($"{running}/status");
                Assert.False(status.Contains("FAILED", StringComparison.Ordinal), status);
            }
            return !await pace.WaitForNextTickAsync();
        }, () => $"{connector}: {state?.Invoke()}\n{server.Errors}");
    }
}
