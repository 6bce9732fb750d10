using System.Security.Cryptography;
using System.Text;

namespace Millrace.TestRunner;

/// <summary>
/// The tests that './test all' has behind it, in a file that exists from its start until it passes. Meanwhile every
/// run adds its results, so a test that is fixed and then passes alone is not run again.
/// </summary>
/// <param name="commit">The commit that is being tested.</param>
internal sealed class Progress(string file, string commit)
{
    /// <summary>Takes the place of the commit for a test that must run again. A test's last line counts.</summary>
    private const string Due = "due";

    private readonly Lock _lock = new();

    /// <summary>Variables can narrow a test or replace the program, so only runs with the same ones share a file.
    /// </summary>
    public static string FileOfEnvironment()
    {
        var variables = Environment.GetEnvironmentVariables().Keys.Cast<string>()
            .Where(name => name.Split('_')[0] is "MILLRACE" or "GOLDEN" or "KSQLDB")
            .Except(["MILLRACE_POSTGRES_TMP", "MILLRACE_REQUIRE_SERVERS", "MILLRACE_SERVERS"])
            .Order(StringComparer.Ordinal).Select(name => $"{name}={Environment.GetEnvironmentVariable(name)}");
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', variables)));
        return $"tests/obj/progress-{Convert.ToHexStringLower(hash, 0, 4)}.txt";
    }

    /// <summary>Starts or resumes a run of all tests. Returns those that are done, each with its commit.</summary>
    public Dictionary<Test, string> Resume()
    {
        File.AppendAllText(file, "");
        var latest = new Dictionary<Test, string>();
        foreach (var line in File.ReadLines(file))
        {
            if (line.Split(' ', 2) is [var state, var test])
                latest[Test.Parse(test)] = state;
        }
        return latest.Where(entry => entry.Value != Due).ToDictionary();
    }

    /// <param name="results">All rows of the tests that they mention.</param>
    public void Record(IEnumerable<Result> results) => Append(
        from result in results
        where result.Test is not null
        group result by result.Test into rows
        let isDone = rows.All(row => row.Outcome is Outcome.Passed or Outcome.Skipped)
        select $"{(isDone ? commit : Due)} {rows.Key}");

    public void Revoke(IEnumerable<Test> tests) => Append(tests.Select(test => $"{Due} {test}"));

    public void Clear() => File.Delete(file);

    private void Append(IEnumerable<string> lines)
    {
        lock (_lock)
        {
            if (File.Exists(file))
                File.AppendAllLines(file, lines);
        }
    }
}
