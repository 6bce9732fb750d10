using Millrace.Base;
using Millrace.Base.Config;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Signals.Io;

/// <summary>
/// Polls a file for signals, one per line, on its own thread. One poll renames the file and the next reads it, so that
/// a writer has time to finish and later writers create a new file.
/// </summary>
internal sealed class SignalFile : IDisposable
{
    private readonly ManualResetEvent _stop = new(false);
    private readonly Thread _thread;

    /// <param name="config">The connector's properties.</param>
    /// <param name="signals">Receives the signals.</param>
    /// <param name="log">Receives warnings about invalid signals and file errors.</param>
    public SignalFile(ConnectorConfig config, SignalQueue signals, Action<Notice> log)
    {
        var (file, interval) = (config[SnapshotProperties.SignalFile], config[SnapshotProperties.SignalPollIntervalMs]);
        _thread = new Thread(() =>
        {
            do
                Take(file, signals, log);
            while (!_stop.WaitOne(interval));
        })
        {
            IsBackground = true,
            Name = "signal-file",
        };
        _thread.Start();
    }

    public void Dispose()
    {
        _stop.Set();
        _thread.Join();
        _stop.Dispose();
    }

    private static void Take(string file, SignalQueue signals, Action<Notice> log)
    {
        var taken = file + ".taken";
        try
        {
            if (!File.Exists(taken))
            {
                if (File.Exists(file))
                    File.Move(file, taken);
                return;
            }
            var text = SettingsText.Decode(File.ReadAllBytes(taken));
            // A single signal may span several lines.
            var lines = Signal.Parse(text) is null ? JavaProperties.Lines(text) : [text];
            foreach (var (index, line) in lines.Index().Where(each => !string.IsNullOrWhiteSpace(each.Item)))
            {
                if (Signal.Parse(line) is { } signal)
                    signals.Add(signal);
                else
                    log($"{file.As("file")} has an invalid signal on line {(index + 1).As("line_number")}; write "
                        + $"one JSON object with a \"type\" on each line, and each key once: {line.As("line")}");
            }
            File.Delete(taken);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log($"cannot read signal.file: {e.Message.As("e_message")}");
        }
    }
}
