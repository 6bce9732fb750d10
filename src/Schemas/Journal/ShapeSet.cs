namespace Millrace.Schemas.Journal;

/// <summary>A key or value as it was read.</summary>
/// <param name="Prefix">Its schema, which other texts share; empty if there is none.</param>
/// <param name="Rest">What follows the schema.</param>
internal readonly record struct JournalText(byte[] Prefix, byte[] Rest);

/// <summary>
/// The recent shapes of one topic's keys or values, or of the positions. Owned by one encoder or decoder. Invariant:
/// after the same texts, both have the same shapes in the same order, the last used one first.
/// </summary>
internal sealed class ShapeSet
{
    private const int MaxShapes = 8;

    private readonly List<Shape> _shapes = [];

    private enum Form
    {
        Null,

        /// <summary>A schema and a text that is not remembered.</summary>
        Single,

        /// <summary>A schema and the first text of a shape.</summary>
        New,

        /// <summary>The values of the first shape. Higher numbers stand for the other shapes.</summary>
        Known,
    }

    private static ReadOnlySpan<byte> EndOfPrefix => "},\"payload\":"u8;

    /// <param name="bytes">A segment without an array stands for null.</param>
    /// <param name="output">The entry that is being written.</param>
    public void Write(ArraySegment<byte> bytes, EntryOutput output)
    {
        var text = bytes.AsSpan();
        if (bytes.Array is null)
            output.Count((int)Form.Null);
        else if (!TryWriteKnown(text, output))
            WriteWhole(text, output);
    }

    public JournalText? Read(EntryInput input)
    {
        var form = (Form)input.Count((int)Form.New + _shapes.Count);
        if (form == Form.Null)
            return null;
        if (form >= Form.Known)
        {
            var shape = Use(form - Form.Known);
            return new JournalText(shape.Prefix, shape.Read(input));
        }

        var prefix = input.Count(_shapes.Count) is > 0 and var number ? _shapes[number - 1].Prefix : input.Schema();
        var rest = input.Bytes();
        if (form == Form.New)
            Add(new Shape(prefix, rest));
        return new JournalText(prefix, rest);
    }

    private bool TryWriteKnown(ReadOnlySpan<byte> text, EntryOutput output)
    {
        var start = output.Entry.Length;
        for (var index = 0; index < _shapes.Count; index++)
        {
            var shape = _shapes[index];
            if (text.Length - shape.Prefix.Length > EntryOutput.MaxInlineBytes || !text.StartsWith(shape.Prefix))
                continue;
            output.Count((int)Form.Known + index);
            if (shape.TryWrite(text[shape.Prefix.Length..], output.Entry))
            {
                Use(index);
                return true;
            }
            output.Entry.Length = start;
        }
        return false;
    }

    private void WriteWhole(ReadOnlySpan<byte> text, EntryOutput output)
    {
        var endOfSchema = text.StartsWith("{\"schema\":{"u8) ? text.IndexOf(EndOfPrefix) : -1;
        var prefix = endOfSchema < 0 ? [] : text[..(endOfSchema + EndOfPrefix.Length)].ToArray();
        var rest = text[prefix.Length..];
        var isRemembered = rest.Length <= EntryOutput.MaxInlineBytes;
        var sibling = _shapes.FindIndex(shape => shape.Prefix.AsSpan().SequenceEqual(prefix));
        output.Count((int)(isRemembered ? Form.New : Form.Single));
        output.Count(sibling + 1);
        if (sibling < 0)
            output.Definition(prefix);
        output.Bytes(rest);
        if (isRemembered)
            Add(new Shape(sibling < 0 ? prefix : _shapes[sibling].Prefix, rest.ToArray()));
    }

    private Shape Use(int index)
    {
        var shape = _shapes[index];
        if (index > 0)
        {
            _shapes.RemoveAt(index);
            _shapes.Insert(0, shape);
        }
        return shape;
    }

    private void Add(Shape shape)
    {
        if (_shapes.Count == MaxShapes)
            _shapes.RemoveAt(MaxShapes - 1);
        _shapes.Insert(0, shape);
    }
}
