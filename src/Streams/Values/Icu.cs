using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;

namespace Millrace.Streams.Values;

/// <summary>
/// The system's ICU library. .NET does not load it, because the program has invariant globalization. The names of its
/// file and of its functions end in its release. Thread-safe.
/// </summary>
internal sealed class Icu(nint library, int release)
{
    private const int OldestRelease = 60, NewestRelease = 99, MaxStackUnits = 512;

    /// <summary>A character has at most three in another case.</summary>
    private const int MaxCaseGrowth = 3;

    private static readonly Lazy<Icu?> Loaded = new(Load);

    private delegate nint OpenCollator(byte[] locale, ref int status);

    private delegate void GetVersion(nint collator, ref byte version);

    private delegate int GetSortKey(nint collator, in ushort text, int length, ref byte key, int capacity);

    private delegate int MapCase(
        ref ushort result, int capacity, in ushort text, int length, byte[] locale, ref int status);

    private delegate int MapTitle(
        ref ushort result, int capacity, in ushort text, int length, nint words, byte[] locale, ref int status);

    private delegate int CountAvailable();

    private delegate nint GetAvailable(int index);

    /// <summary>Null if it is not installed.</summary>
    public static Icu? Library => Loaded.Value;

    /// <summary>The language tags for which PostgreSQL creates collations.</summary>
    public IReadOnlySet<string> Locales => field ??= Enumerable
        .Range(0, Function<CountAvailable>("uloc_countAvailable")())
        .Select(Function<GetAvailable>("uloc_getAvailable").Invoke)
        .Select(name => Marshal.PtrToStringUTF8(name)!.Replace('_', '-')).Append("und").ToHashSet();

    /// <summary>Returns null if the locale is invalid.</summary>
    public TextOrder? OrderOf(string locale)
    {
        var status = 0;
        var collator = Function<OpenCollator>("ucol_open")(Terminated(locale), ref status);
        if (status > 0)
            return null;
        Span<byte> version = stackalloc byte[4];
        Function<GetVersion>("ucol_getVersion")(collator, ref version[0]);
        var sortKey = Function<GetSortKey>("ucol_getSortKey");
        return new(string.Join('.', version.ToArray()), text => KeyOf(text.Bytes, collator, sortKey));
    }

    public TextCase CaseOf(string locale)
    {
        var name = Terminated(locale);
        var title = Function<MapTitle>("u_strToTitle");
        return new(Mapping(Function<MapCase>("u_strToLower")), Mapping(Function<MapCase>("u_strToUpper")),
            Mapping((ref result, capacity, in text, length, _, ref status) =>
                title(ref result, capacity, in text, length, words: 0, name, ref status)));

        Func<string, string> Mapping(MapCase map) => text =>
        {
            var capacity = text.Length * MaxCaseGrowth;
            var result = capacity <= MaxStackUnits ? stackalloc char[MaxStackUnits] : new char[capacity];
            var status = 0;
            var length = map(ref First(result), result.Length, in First(text), text.Length, name, ref status);
            return status <= 0 ? new string(result[..length])
                : throw new SqlException(SqlState.InternalError, $"ICU cannot map the case of a text: error {status}");
        };
    }

    private static Icu? Load()
    {
        for (var release = NewestRelease; release >= OldestRelease; release--)
        {
            if (NativeLibrary.TryLoad($"libicui18n.so.{release}", out var library))
                return new Icu(library, release);
        }
        return null;
    }

    private static byte[] Terminated(string name) => Encoding.UTF8.GetBytes($"{name}\0");

    /// <summary>The marshaller would convert a char to one byte.</summary>
    private static ref ushort First(ReadOnlySpan<char> text) =>
        ref MemoryMarshal.GetReference(MemoryMarshal.Cast<char, ushort>(text));

    /// <summary>ICU's key ends in its only zero, and the text follows it.</summary>
    private static Datum KeyOf(ReadOnlySpan<byte> text, nint collator, GetSortKey sortKey)
    {
        var units = text.Length <= MaxStackUnits ? stackalloc char[MaxStackUnits] : new char[text.Length];
        var count = Encoding.UTF8.GetChars(text, units);
        var result = default(Datum);
        for (var size = MaxStackUnits + (3 * text.Length); result.IsNull;)
        {
            var key = ArrayPool<byte>.Shared.Rent(size);
            var length = sortKey(collator, in First(units), count, ref key[0], key.Length);
            size = length + text.Length;
            if (size <= key.Length)
            {
                text.CopyTo(key.AsSpan(length));
                result = Datum.Of(key.AsSpan(0, size));
            }
            ArrayPool<byte>.Shared.Return(key);
        }
        return result;
    }

    private T Function<T>(string name) =>
        Marshal.GetDelegateForFunctionPointer<T>(NativeLibrary.GetExport(library, $"{name}_{release}"));
}
