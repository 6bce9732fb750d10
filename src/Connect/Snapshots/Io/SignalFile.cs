using Millrace.Connect.Config;
using Millrace.Protocol;
using Millrace.Protocol.Config;

namespace Millrace.Connect.Snapshots.Io;

/// <summary>
/// Signals from a file, one on each line, which is looked for now and then. One look moves the file away and the next
/// reads it: by then whoever was writing has ended, and who writes since has a new one. A thread of its own.
/// </summary>
internal sealed class SignalFile : IDisposable
{
    private readonly ManualResetEvent _stop = new(false);
    private readonly Thread _thread;

    /// <param name="config">The connector's properties.</param>
    /// <param name="signals">Gets them.</param>
    /// <param name="log">Gets what is wrong with one, or with the file.</param>
    public SignalFile(ConnectorConfig config, SignalQueue signals, Action<Notice> log)
    {
        var (file, interval) = (config.String("signal.file"), config.Int("signal.poll.interval.ms"));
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
                    log($"{file.As("file")} has a line that is no signal, line {(index + 1).As("line_number")}; write "
                        + $"one JSON object with a \"type\" on each line, and each key once: {line.As("line")}");
            }
            File.Delete(taken);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log($"signal.file can't be read: {e.Message.As("e_message")}");
        }
    }
}
