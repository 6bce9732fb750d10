using System.Text;

namespace Millrace.Commands.Answers;

/// <summary>
/// Escapes all that is written with <see cref="TerminalText"/>. <c>WriteLine</c> writes exactly one line, whatever its
/// text holds; <c>Write</c> keeps line feeds, for documents whose values are quoted already.
/// </summary>
/// <param name="output">Returns where the text goes now. That is disposed with this writer.</param>
/// <param name="redact">Removes secrets from each piece of text.</param>
internal sealed class EscapingWriter(Func<TextWriter> output, Func<string, string>? redact = null) : TextWriter
{
    public EscapingWriter(TextWriter output, Func<string, string>? redact = null)
        : this(() => output, redact)
    {
    }

    public override Encoding Encoding => output().Encoding;

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => output().Write(TerminalText.Lines(Redacted(value)));

    public override void WriteLine(string? value) => output().WriteLine(TerminalText.Line(Redacted(value)));

    public override void WriteLine(StringBuilder? value) => WriteLine(value?.ToString());

    public override void Flush() => output().Flush();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            output().Dispose();
        base.Dispose(disposing);
    }

    private string Redacted(string? text) => text is null ? "" : redact?.Invoke(text) ?? text;
}
