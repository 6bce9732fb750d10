using System.Text.Json;
using System.Text.Json.Serialization;

namespace Millrace.TestRunner;

/// <summary>Turns what a test program prints with xunit's option -automated into results. It does no I/O.</summary>
/// <param name="report">Gets the results of all rows of a method when that method has finished.</param>
/// <param name="revoke">Is called for a failure outside the tests, which any earlier test can have caused.</param>
internal sealed class SuiteMessages(string suite, SkipRule skips, Action<IReadOnlyList<Result>> report, Action revoke)
{
    private const int KeptLines = 40;

    private readonly Dictionary<string, RunningMethod> _methods = [];
    private readonly Queue<string> _otherOutput = new();
    private bool _hasFailure;
    private bool _isFinished;

    public CpuMeter Meter { get; } = new();

    public void Read(string line, TimeSpan now)
    {
        if (Parse(line) is not { } message)
        {
            _otherOutput.Enqueue(line);
            if (_otherOutput.Count > KeptLines)
                _otherOutput.Dequeue();
        }
        else if (message.Type == "error" || message.Type.EndsWith("-cleanup-failure", StringComparison.Ordinal))
        {
            _hasFailure = true;
            revoke();
            report([new(Test: null, $"{suite}: {message.Type}", Outcome.Failed, message.Failure)]);
        }
        else if (message.Type == "test-assembly-finished")
        {
            _isFinished = true;
        }
        else if (message.Type == "test-case-starting")
        {
            var test = Test.Of(message.TestClassName, message.TestMethodName, message.Explicit);
            var earlierRows = _methods.GetValueOrDefault(message.TestMethodUniqueID)?.Results ?? [];
            _methods[message.TestMethodUniqueID] = new(test, test.Name, earlierRows);
        }
        else if (_methods.TryGetValue(message.TestMethodUniqueID, out var method))
        {
            Read(message, method, now);
        }
    }

    /// <summary>Reports a program that has crashed, has been killed, or has failed without saying why.</summary>
    public void End(int exitCode)
    {
        if (_isFinished && (exitCode == 0 || _hasFailure))
            return;
        if (_methods.Count == 0)
            revoke();
        string[] lines = [.. Meter.Running.Select(test => $"{test} was running."), .. _otherOutput];
        report([new(Test: null, $"{suite} ended with exit code {exitCode}", Outcome.Failed, string.Join('\n', lines))]);
    }

    private static Message? Parse(string line)
    {
        try
        {
            return line.StartsWith("{\"$type\"", StringComparison.Ordinal)
                ? JsonSerializer.Deserialize<Message>(line) : null;
        }
        catch (JsonException)
        {
            // A test's arguments can have half a surrogate pair, which xunit writes and the parser refuses.
            var escaped = line.Replace(@"\ud", @"\u0", StringComparison.OrdinalIgnoreCase);
            return escaped == line ? null : Parse(escaped);
        }
    }

    private void Read(Message message, RunningMethod method, TimeSpan now)
    {
        switch (message.Type)
        {
            case "test-starting":
                _methods[message.TestMethodUniqueID] = method with { Row = message.TestDisplayName };
                Meter.Start(method.Test, now);
                break;
            case "test-passed":
                method.Add(Outcome.Passed, message.Output);
                break;
            case "test-skipped":
                method.Add(skips.Judge(message.Reason), message.Reason);
                break;
            case "test-failed":
                _hasFailure = true;
                method.Add(Outcome.Failed, message.Failure);
                break;
            case "test-finished":
                Meter.Stop(method.Test, now);
                break;
            case "test-method-finished":
                _methods.Remove(message.TestMethodUniqueID);
                report(method.Results);
                break;
        }
    }

    /// <param name="Row">The display name of the row that runs. The rows of a method run in sequence.</param>
    private sealed record RunningMethod(Test Test, string Row, List<Result> Results)
    {
        public void Add(Outcome outcome, string detail) => Results.Add(new(Test, Row, outcome, detail));
    }

    /// <summary>The members that are needed from any of xunit's messages, under xunit's names.</summary>
    private sealed record Message(
        [property: JsonPropertyName("$type")] string Type,
        string TestMethodUniqueID = "",
        string TestClassName = "",
        string TestMethodName = "",
        string TestDisplayName = "",
        bool Explicit = false,
        string Reason = "",
        string Output = "",
        string?[]? ExceptionTypes = null,
        string[]? Messages = null,
        string?[]? StackTraces = null)
    {
        public string Failure => string.Join('\n',
        [
            .. (ExceptionTypes ?? []).Zip(Messages ?? [], (type, text) => $"{type}: {text}"),
            .. StackTraces ?? [],
            Output,
        ]);
    }
}
