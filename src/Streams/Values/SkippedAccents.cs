using System.Collections.Concurrent;
using System.Text;

namespace Millrace.Streams.Values;

/// <summary>
/// Corrects the keys of glibc's strxfrm to the order of its strcoll, which PostgreSQL uses. A key has a level for
/// letters, one for accents, and others. The accents of a run of digits, marks and punctuation are read backwards, and
/// there strcoll skips some elements before the run's last one:
/// 1. one, if a letter follows the run;
/// 2. one for each letter without an accent's weight, such as an ideograph, right before the run, unless that letter
///    ends another run.
/// All weights come from the library. Thread-safe.
/// </summary>
/// <param name="keyOf">Returns the library's key, a zero, and the text.</param>
internal sealed class SkippedAccents(Func<Datum, Datum> keyOf)
{
    /// <summary>It ends a level of a key. In a text, it is read backwards and has no accent.</summary>
    private const byte Blank = 1;

    private const string Acute = "\u0301", Grave = "\u0300";

    private readonly ConcurrentDictionary<Rune, Character> _characters = [];

    public Datum KeyOf(Datum text)
    {
        var key = keyOf(text);
        if (WithoutSkipped(text.Bytes) is not { } rest)
            return key;
        var level = AccentsIn(key.Bytes);
        byte[] corrected =
            [.. key.Bytes[..level.Start], .. AccentsOf(Datum.Of(rest.AsSpan())), .. key.Bytes[level.End..]];
        return Datum.Of(corrected.AsSpan());
    }

    private static Range AccentsIn(ReadOnlySpan<byte> key)
    {
        var levels = key[..key.IndexOf((byte)0)].Split(Blank);
        return levels.MoveNext() && levels.MoveNext() ? levels.Current : default;
    }

    /// <summary>Returns null if no skipped element has a weight.</summary>
    private byte[]? WithoutSkipped(ReadOnlySpan<byte> text)
    {
        byte[]? rest = null;
        var weightless = 0;
        var previous = default(Rune);
        int? runStart = null;
        for (int at = 0, length; at < text.Length; at += length)
        {
            Rune.DecodeFromUtf8(text[at..], out var rune, out length);
            var character = CharacterOf(rune);
            if (!character.IsBackward)
            {
                if (runStart is { } start)
                    Skip(text, start, at, weightless + 1, ref rest);
                weightless = runStart is null && !character.HasWeight ? weightless + 1 : 0;
                runStart = null;
            }
            else if (runStart is null && (at == 0 || rune.IsAscii || !AreOneElement(previous, rune)))
            {
                runStart = at;
            }
            previous = rune;
        }
        Skip(text, runStart ?? text.Length, text.Length, weightless, ref rest);
        return rest;
    }

    /// <summary>Blanks some elements before the last one of a run, in a copy of the text.</summary>
    private void Skip(ReadOnlySpan<byte> text, int start, int end, int count, ref byte[]? copy)
    {
        for (var passed = 0; passed <= count && end > start;)
        {
            Rune.DecodeLastFromUtf8(text[start..end], out var rune, out var length);
            var character = CharacterOf(rune);
            end -= length;
            if (passed > 0 && character.HasWeight)
                (copy ??= text.ToArray()).AsSpan(end, length).Fill(Blank);
            passed += character.Elements;
        }
    }

    private bool AreOneElement(Rune letter, Rune mark) =>
        !AccentsOf(Datum.Of($"{letter}{mark}")).SequenceEqual(AccentsOf(Datum.Of($"{letter}{(char)Blank}{mark}")));

    private Character CharacterOf(Rune rune) => _characters.GetOrAdd(rune, static (it, self) => self.Probe(it), this);

    /// <summary>Two accents change places if all between them is read backwards.</summary>
    private Character Probe(Rune rune)
    {
        var text = Datum.Of($"{rune}");
        var length = text.Bytes.Length;
        var blanks = Datum.Of(new string((char)Blank, length));
        var isUndefined = keyOf(text).Bytes[..^length].SequenceEqual(keyOf(blanks).Bytes[..^length]);
        return new Character(
            IsBackward: AccentsOf(Datum.Of($"{Acute}-{rune}-{Grave}")).StartsWith(AccentsOf(Datum.Of(Grave))),
            HasWeight: !AccentsOf(text).IsEmpty,
            Elements: isUndefined ? length : 1);
    }

    private ReadOnlySpan<byte> AccentsOf(Datum text)
    {
        var key = keyOf(text).Bytes;
        return key[AccentsIn(key)];
    }

    /// <param name="Elements">Each byte of a character that the locale lacks is an element.</param>
    private readonly record struct Character(bool IsBackward, bool HasWeight, int Elements);
}
