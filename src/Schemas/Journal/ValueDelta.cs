using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Journal;

/// <summary>How a value is stored, given the previous value in the same place.</summary>
internal enum DeltaKind
{
    /// <summary>Its length and its bytes.</summary>
    Whole,

    /// <summary>Only digits differ: the difference of each number in it.</summary>
    Numbers,

    /// <summary>The length is the same: the runs of bytes that differ.</summary>
    Runs,

    /// <summary>The lengths of the same beginning and end, and the bytes between them.</summary>
    Middle,
}

/// <summary>Stores any bytes as their difference from earlier bytes. Pure.</summary>
internal static class ValueDelta
{
    private const int MaxDigits = 19;
    private const int MaxNumericBytes = 128;
    private const int MinSharedBytes = 4;

    public static DeltaKind Choose(ReadOnlySpan<byte> old, ReadOnlySpan<byte> now)
    {
        var same = old.CommonPrefixLength(now);
        var hasSameLength = old.Length == now.Length;
        if (hasSameLength && now.Length <= MaxNumericBytes && DiffersInDigits(old[same..], now[same..]))
            return DeltaKind.Numbers;
        if (same < MinSharedBytes && SuffixLength(old, now) < MinSharedBytes)
            return DeltaKind.Whole;
        return hasSameLength ? DeltaKind.Runs : DeltaKind.Middle;
    }

    public static void Write(DeltaKind kind, ReadOnlySpan<byte> old, ReadOnlySpan<byte> now, WireOutput output)
    {
        switch (kind)
        {
            case DeltaKind.Numbers:
                for (var at = 0; NextNumber(old, ref at) is > 0 and var digits; at += digits)
                    output.Zigzag(unchecked((long)(Parse(now.Slice(at, digits)) - Parse(old.Slice(at, digits)))));
                break;
            case DeltaKind.Runs:
                WriteRuns(old, now, output);
                break;
            case DeltaKind.Middle:
                var head = old.CommonPrefixLength(now);
                var tail = SuffixLength(old[head..], now[head..]);
                output.Varint((ulong)head);
                output.Varint((ulong)tail);
                WriteWhole(now[head..^tail], output);
                break;
            default:
                WriteWhole(now, output);
                break;
        }
    }

    /// <summary>Appends the value to <paramref name="text"/>.</summary>
    /// <exception cref="FormatException">The difference does not fit the old value.</exception>
    public static void Read(DeltaKind kind, ReadOnlySpan<byte> old, EntryInput input, WireOutput text)
    {
        switch (kind)
        {
            case DeltaKind.Numbers:
                text.Raw(old);
                AddNumbers(text.Written.AsSpan(^old.Length..), input);
                break;
            case DeltaKind.Runs:
                while (input.Count(old.Length) is var same && same < old.Length)
                {
                    var run = input.Take(input.Count(old.Length - same));
                    text.Raw(old[..same]);
                    text.Raw(run);
                    old = old[(same + run.Length)..];
                }
                text.Raw(old);
                break;
            case DeltaKind.Middle:
                var head = input.Count(old.Length);
                var tail = input.Count(old.Length - head);
                text.Raw(old[..head]);
                text.Raw(input.Take(input.Count(EntryOutput.MaxInlineBytes)));
                text.Raw(old[^tail..]);
                break;
            default:
                text.Raw(input.Take(input.Count(EntryOutput.MaxInlineBytes)));
                break;
        }
    }

    private static void WriteWhole(ReadOnlySpan<byte> bytes, WireOutput output)
    {
        output.Varint((ulong)bytes.Length);
        output.Raw(bytes);
    }

    private static void WriteRuns(ReadOnlySpan<byte> old, ReadOnlySpan<byte> now, WireOutput output)
    {
        while (old.CommonPrefixLength(now) is var same && same < old.Length)
        {
            var end = same + 1;
            for (var at = end; at < old.Length && at - end < MinSharedBytes; at++)
            {
                if (old[at] != now[at])
                    end = at + 1;
            }
            output.Varint((ulong)same);
            WriteWhole(now[same..end], output);
            old = old[end..];
            now = now[end..];
        }
        output.Varint((ulong)old.Length);
    }

    private static void AddNumbers(Span<byte> value, EntryInput input)
    {
        for (var at = 0; NextNumber(value, ref at) is > 0 and var digits; at += digits)
        {
            if (input.Zigzag() is not (not 0 and var difference))
                continue;
            var number = unchecked(Parse(value.Slice(at, digits)) + (ulong)difference);
            for (var i = at + digits - 1; i >= at; i--, number /= 10)
                value[i] = (byte)('0' + (number % 10));
        }
    }

    /// <summary>Moves to the next number, and returns how many digits it has; 0 at the end.</summary>
    private static int NextNumber(ReadOnlySpan<byte> value, ref int at)
    {
        while (at < value.Length && !IsDigit(value[at]))
            at++;
        var digits = 0;
        while (digits < MaxDigits && at + digits < value.Length && IsDigit(value[at + digits]))
            digits++;
        return digits;
    }

    private static ulong Parse(ReadOnlySpan<byte> digits)
    {
        var number = 0UL;
        foreach (var digit in digits)
            number = (number * 10) + (ulong)(digit - '0');
        return number;
    }

    private static bool DiffersInDigits(ReadOnlySpan<byte> old, ReadOnlySpan<byte> now)
    {
        for (var i = 0; i < old.Length; i++)
        {
            if (old[i] != now[i] && !(IsDigit(old[i]) && IsDigit(now[i])))
                return false;
        }
        return true;
    }

    private static int SuffixLength(ReadOnlySpan<byte> old, ReadOnlySpan<byte> now)
    {
        var length = 0;
        while (length < old.Length && length < now.Length && old[^(length + 1)] == now[^(length + 1)])
            length++;
        return length;
    }

    private static bool IsDigit(byte value) => char.IsAsciiDigit((char)value);
}
