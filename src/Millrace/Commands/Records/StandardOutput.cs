using Millrace.Commands.Answers;

namespace Millrace.Commands.Records;

/// <summary>Stdout for many records, buffered.</summary>
internal static class StandardOutput
{
    private const int BufferSize = 64 * 1024;

    /// <summary>
    /// The console's own stream hides that the reader of a pipe has gone, so a command would never end. It is used for
    /// files only, where it alone continues after what other processes have written.
    /// </summary>
    public static Stream Open()
    {
        if (Terminal.Invocation is { } invocation)
            return new BufferedStream(invocation.Output, BufferSize);
        var direct = new FileStream(Console.OpenStandardOutputHandle(), FileAccess.Write, bufferSize: 0);
        return new BufferedStream(direct.CanSeek ? Terminal.OpenOutput() : direct, BufferSize);
    }
}
