using System.Buffers;

namespace Millrace.Connect.Postgres.Copying;

/// <summary>Selects and orders the fields of lines in COPY's text format. Owned by one task.</summary>
/// <param name="present">The columns of the given lines.</param>
/// <param name="wanted">The columns of the returned lines.</param>
internal sealed class LineProjection(List<string> present, IReadOnlyList<string> wanted)
{
    private readonly int[] _positions = [.. wanted.Select(name => present.IndexOf(name))];
    private readonly bool _isIdentity = present.SequenceEqual(wanted);
    private readonly Range[] _fields = new Range[present.Count];
    private readonly ArrayBufferWriter<byte> _lines = new();

    /// <summary>Takes and returns whole lines. The result is valid until the next call.</summary>
    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> lines)
    {
        if (_isIdentity)
            return lines;
        _lines.ResetWrittenCount();
        _lines.GetSpan(lines.Length); // A large row allocates once.
        var text = lines.Span[..^1];
        foreach (var line in text.Split((byte)'\n'))
            Write(text[line]);
        return _lines.WrittenMemory;
    }

    /// <summary>Tabs and line breaks within values are escaped, so each one is a separator.</summary>
    private void Write(ReadOnlySpan<byte> line)
    {
        var count = 0;
        foreach (var field in line.Split((byte)'\t'))
            _fields[count++] = field;
        for (var i = 0; i < _positions.Length; i++)
        {
            if (i > 0)
                _lines.Write("\t"u8);
            _lines.Write(line[_fields[_positions[i]]]);
        }
        _lines.Write("\n"u8);
    }
}
