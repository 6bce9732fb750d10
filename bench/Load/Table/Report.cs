using System.Diagnostics;
using System.Globalization;
using Millrace.Bench.Compare;
using Millrace.Bench.Reports;

namespace Millrace.Load.Table;

/// <summary>Warms the sides up, measures them in turn, and collects the table.</summary>
internal sealed class Report
{
    private const double QuietCores = 0.05;
    private const double IdleShare = 0.8;
    private const double HighSteal = 0.05;
    private const double QueueingMs = 100;

    private readonly List<Row> _rows = [];
    private readonly List<string> _notes = [];
    private readonly List<double> _steal = []; // of each measurement
    private readonly long _began = Stopwatch.GetTimestamp();
    private int _disturbed;

    /// <summary>Runs a measurement from code that must block, on a thread without the test's context.</summary>
    public static Figure[] Wait(Func<Task<Figure[]>> measure) => Task.Run(measure).GetAwaiter().GetResult();

    public void Add(Row row)
    {
        _rows.Add(row);
        Progress($"{row}");
    }

    public void Note(FormattableString note)
    {
        _notes.Add(FormattableString.Invariant(note));
        Progress(_notes[^1]);
    }

    /// <summary>Adds the rows of a latency at a fixed rate, and notes if a side has fallen behind it.</summary>
    public void AddLatency(string workload, IReadOnlyList<Results> sides, double? p99AtMost = null)
    {
        Add(Row.Of($"{workload}, p50, ms", sides, Results.P50));
        Add(Row.Of($"{workload}, p99, ms", sides, Results.P99) with { AtMost = p99AtMost });
        if (sides.Any(side => side[Results.P50].Max > QueueingMs))
            Note($"{workload}: a side did not sustain the rate in some round, so its latency is queueing.");
    }

    /// <summary>
    /// Repeats a load until the JIT compilers of the processes have been quiet twice in a row, or the time is over.
    /// </summary>
    public void WarmUp(string name, IReadOnlyList<int> pids, TimeSpan limit, Action load)
    {
        var began = Stopwatch.GetTimestamp();
        var cores = double.NaN;
        for (var quiet = 0; quiet < 2 && Stopwatch.GetElapsedTime(began) < limit;)
        {
            var (from, compiled) = (Stopwatch.GetTimestamp(), pids.Sum(CompilerSeconds));
            load();
            cores = Math.Max(pids.Sum(CompilerSeconds) - compiled, 0) / Stopwatch.GetElapsedTime(from).TotalSeconds;
            quiet = cores < QuietCores ? quiet + 1 : 0;
        }

        var seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        if (!double.IsNaN(cores))
            Note($"Warm-up of {name}: {seconds:0} s, at whose end JIT compilation took {cores:0.00} cores.");
    }

    /// <summary>Measures the sides in the order A-B-B-A-A-B, so that a machine that slows down favours none.</summary>
    /// <param name="maxRounds">Limits the rounds of a long workload.</param>
    public List<Results> Alternate<T>(
        IReadOnlyList<T> sides, Func<T, IEnumerable<Figure>> measure, int maxRounds = int.MaxValue)
    {
        var found = sides.Select(_ => new List<Figure>()).ToList();
        for (var round = 0; round < Math.Min(Plan.Rounds, maxRounds); round++)
        {
            foreach (var (index, side) in round % 2 == 0 ? sides.Index() : sides.Index().Reverse())
            {
                Settle();
                List<Figure> figures = [];
                var steal = Idle.StealDuring(() => figures.AddRange(measure(side))) ?? 0;
                found[index].AddRange(figures);
                _steal.Add(steal);
                Progress($"  {side}: " + string.Join(", ", figures.Append(new Figure("% steal", 100 * steal))
                    .Select(it => $"{CompareMarkdown.Number(it.Value)} {it.Name}")));
            }
        }

        return [.. found.Select(figures => new Results(figures))];
    }

    public override string ToString()
    {
        var machine = MachineReport.Here();
        var minutes = Stopwatch.GetElapsedTime(_began).TotalMinutes;
        string[] lines =
        [
            Row.Header, .. _rows.Select(row => $"{row}"), "",
            string.Create(CultureInfo.InvariantCulture,
                $"- {machine.Processor}, {machine.Cores} cores, {machine.MemoryBytes / 1e9:0} GB; {machine.System}; "
                + $"{machine.Runtime}.\n- Rounds: {Plan.Rounds} of {Plan.Duration.TotalSeconds} s. The run took "
                + $"{minutes:0.0} minutes. The machine was busy before {_disturbed} of {_steal.Count} measurements, "
                + $"and steal time exceeded {100 * HighSteal:0} % in {_steal.Count(share => share > HighSteal)}."),
            .. _notes.Select(note => $"- {note}"), "",
        ];
        return string.Join('\n', lines);
    }

    /// <summary>The CPU time of the threads in which the JVM or .NET compile code in the background.</summary>
    private static double CompilerSeconds(int pid) => Directory.GetDirectories($"/proc/{pid}/task").Sum(thread =>
    {
        try
        {
            if (File.ReadAllText($"{thread}/comm") is not (['C', '1' or '2', ' ', ..] or ".NET Tiered JIT\n"))
                return 0;
            var fields = File.ReadAllText($"{thread}/stat").Split(") ")[^1].Split(' ');
            return fields[11..13].Sum(ticks => long.Parse(ticks, CultureInfo.InvariantCulture)) / 100.0;
        }
        catch (IOException)
        {
            return 0; // The thread has ended.
        }
    });

    /// <summary>Waits for the previous measurement's remaining work, so that the next does not pay for it.</summary>
    private void Settle()
    {
        Thread.Sleep(200); // Kafka deletes the last topic's files, whose pages then need no writing.
        using (var sync = Process.Start("sync", ["-f", Path.GetTempPath()]))
            sync.WaitForExit();
        _disturbed += Idle.Await(Plan.WarmUp > TimeSpan.Zero ? IdleShare : 0) < IdleShare ? 1 : 0;
    }

    private void Progress(string line) => SpeedTable.Report(
        $"{Stopwatch.GetElapsedTime(_began).ToString(@"mm\:ss", CultureInfo.InvariantCulture)} {line}");
}
