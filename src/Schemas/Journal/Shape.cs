using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Journal;

/// <summary>
/// The last of a series of JSON texts that differ only in their values: the members of the outer object, and those of
/// the objects in it, such as a row's columns. The next text is stored as the values that have changed. Bytes that are
/// not JSON are restored exactly, too. Owned by one encoder or decoder.
/// </summary>
internal sealed class Shape(byte[] prefix, byte[] first)
{
    private const int Kinds = 4;

    private readonly Slot[] _slots = SlotsOf(first);
    private byte[] _text = first;
    private int _length = first.Length;

    /// <summary>The schema before each text; empty if there is none.</summary>
    public byte[] Prefix => prefix;

    /// <summary>Returns false, and writes nothing, if the text has another shape.</summary>
    public bool TryWrite(ReadOnlySpan<byte> text, WireOutput output)
    {
        var start = output.Length;
        if (!TryWriteValues(text, output))
        {
            output.Length = start;
            foreach (ref var slot in _slots.AsSpan())
                slot.Growth = 0;
            return false;
        }

        output.Varint(0);
        if (_text.Length < text.Length)
            _text = new byte[text.Length + (text.Length / 4)];
        text.CopyTo(_text);
        MoveSlots(text.Length);
        return true;
    }

    /// <summary>Returns the next text, which the caller may keep but not change.</summary>
    public byte[] Read(EntryInput input)
    {
        var text = input.EmptyScratch();
        var (index, copied) = (-1, 0);
        while (input.Count((_slots.Length - 1 - index) * Kinds) is > 0 and var head)
        {
            index += 1 + ((head - 1) / Kinds);
            ref var slot = ref _slots[index];
            text.Raw(_text.AsSpan(copied..slot.Start));
            var start = text.Length;
            ValueDelta.Read((DeltaKind)((head - 1) % Kinds), _text.AsSpan(slot.Start..slot.End), input, text);
            slot.Growth = text.Length - start - (slot.End - slot.Start);
            copied = slot.End;
        }

        if (index < 0)
            return _text;
        text.Raw(_text.AsSpan(copied));
        MoveSlots(text.Length);
        return _text = text.Written.AsSpan().ToArray();
    }

    private static Slot[] SlotsOf(ReadOnlySpan<byte> text)
    {
        var slots = new List<Slot>();
        for (var (at, depth) = (0, 0); at < text.Length;)
        {
            var current = text[at];
            at = current == '"' ? EndOfString(text, at) : at + 1;
            depth += current == '{' ? 1 : current == '}' ? -1 : 0;
            var opensRow = depth == 1 && text[at..].StartsWith((byte)'{');
            if (current != ':' || opensRow)
                continue;
            slots.Add(new Slot { Start = at, End = EndOfValue(text, at), IsOuter = depth == 1 });
            at = slots[^1].End;
        }
        return [.. slots];
    }

    private static int EndOfValue(ReadOnlySpan<byte> text, int at)
    {
        for (var depth = 0; at < text.Length;)
        {
            var current = (char)text[at];
            if (depth == 0 && current is ',' or '}' or ']')
                break;
            depth += current is '{' or '[' ? 1 : current is '}' or ']' ? -1 : 0;
            at = current == '"' ? EndOfString(text, at) : at + 1;
        }
        return at;
    }

    private static int EndOfString(ReadOnlySpan<byte> text, int quote)
    {
        for (var at = quote + 1; at < text.Length; at += 2)
        {
            if (text[at..].IndexOfAny((byte)'"', (byte)'\\') is not (>= 0 and var distance))
                break;
            at += distance;
            if (text[at] == '"')
                return at + 1;
        }
        return text.Length;
    }

    private static bool IsNested(ReadOnlySpan<byte> value) => value is [(byte)'{' or (byte)'[', ..];

    private bool TryWriteValues(ReadOnlySpan<byte> text, WireOutput output)
    {
        var old = _text.AsSpan(0, _length);
        for (var (next, done, shift) = (0, 0, 0); ;)
        {
            var differsAt = done + old[done..].CommonPrefixLength(text[(done + shift)..]);
            if (differsAt == old.Length && differsAt + shift == text.Length)
                return true;
            var index = next;
            while (index < _slots.Length && _slots[index].End < differsAt)
                index++;
            if (index == _slots.Length || _slots[index].Start > differsAt)
                return false;

            ref var slot = ref _slots[index];
            var before = old[slot.Start..slot.End];
            var now = text[(slot.Start + shift)..EndOfValue(text, slot.Start + shift)];

            // A row in the place of a null gets a shape of its own, so that its names are not repeated.
            if (slot.IsOuter && IsNested(before) != IsNested(now))
                return false;
            var kind = ValueDelta.Choose(before, now);
            output.Varint((ulong)(1 + ((index - next) * Kinds) + (int)kind));
            ValueDelta.Write(kind, before, now, output);
            slot.Growth = now.Length - before.Length;
            shift += slot.Growth;
            (next, done) = (index + 1, slot.End);
        }
    }

    private void MoveSlots(int length)
    {
        var shift = 0;
        foreach (ref var slot in _slots.AsSpan())
        {
            slot.Start += shift;
            shift += slot.Growth;
            slot.End += shift;
            slot.Growth = 0;
        }
        _length = length;
    }

    /// <summary>The place of one value in the last text.</summary>
    private struct Slot
    {
        public int Start;
        public int End;

        /// <summary>How much longer the value is in the text that is being written or read.</summary>
        public int Growth;

        public bool IsOuter;
    }
}
