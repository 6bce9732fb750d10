using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;

namespace Millrace.Streams.Values;

/// <summary>The locales of the GNU C library. Thread-safe.</summary>
internal sealed class Libc(nint library)
{
    /// <summary>LC_CTYPE_MASK | LC_COLLATE_MASK, and the item CODESET.</summary>
    private const int Categories = 1 | 8, CodeSet = 14;

    private const int MaxStackBytes = 512, KeyBytesPerByte = 10;

    private delegate nint NewLocale(int categories, byte[] name, nint basis);

    private delegate void FreeLocale(nint locale);

    private delegate nint GetItem(int item, nint locale);

    private delegate nint GetVersion();

    private delegate nint Transform(ref byte key, in byte text, nint capacity, nint locale);

    private delegate int Compare(in byte left, in byte right, nint locale);

    private delegate int OfCharacter(int character, nint locale);

    /// <summary>Null on a system with another C library.</summary>
    public static Libc? Library { get; } = NativeLibrary.TryLoad("libc.so.6", out var handle)
        && NativeLibrary.TryGetExport(handle, "gnu_get_libc_version", out _) ? new(handle) : null;

    public bool Has(string name)
    {
        if (Open(name) is not { } locale)
            return false;
        Function<FreeLocale>("freelocale")(locale);
        return true;
    }

    /// <summary>Returns null if the locale is not installed.</summary>
    public TextOrder? OrderOf(string name)
    {
        var transform = Function<Transform>("strxfrm_l");
        var version = Marshal.PtrToStringUTF8(Function<GetVersion>("gnu_get_libc_version")())!;
        if (Open(name) is not { } locale)
            return null;

        // The first text has the earlier accent, and so is the greater one unless that accent is skipped.
        var skipsAccents = Function<Compare>("strcoll_l")(in "1\u0301 a\0"u8[0], in "1a\u0301\0"u8[0], locale) < 0
            && Datum.Compare(Key(Datum.Of("1\u0301 a")), Key(Datum.Of("1a\u0301"))) > 0;
        return new(version, skipsAccents ? new SkippedAccents(Key).KeyOf : Key);

        Datum Key(Datum text) => KeyOf(text.Bytes, locale, transform);
    }

    /// <inheritdoc cref="OrderOf"/>
    public TextCase? CaseOf(string name)
    {
        if (Open(name) is not { } locale)
            return null;
        var lower = Function<OfCharacter>("towlower_l");
        var upper = Function<OfCharacter>("towupper_l");
        var isInWord = Function<OfCharacter>("iswalnum_l");
        return TextCase.OfLetters(it => new Rune(lower(it.Value, locale)), it => new Rune(upper(it.Value, locale)),
            it => isInWord(it.Value, locale) != 0);
    }

    /// <summary>The library's key ends in its only zero, and the text follows it.</summary>
    private static Datum KeyOf(ReadOnlySpan<byte> text, nint locale, Transform transform)
    {
        var terminated = text.Length < MaxStackBytes ? stackalloc byte[MaxStackBytes] : new byte[text.Length + 1];
        text.CopyTo(terminated);
        terminated[text.Length] = 0;
        var result = default(Datum);
        for (var size = checked(KeyBytesPerByte * terminated.Length); result.IsNull;)
        {
            var key = ArrayPool<byte>.Shared.Rent(size);
            var length = checked((int)transform(ref key[0], in terminated[0], key.Length, locale) + 1);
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

    /// <summary>The library would take a name with a slash for a path, and an empty one from the environment.</summary>
    private nint? Open(string name)
    {
        if (name.Length == 0 || name.Contains('/'))
            return null;
        var locale = Function<NewLocale>("newlocale")(Categories, Encoding.UTF8.GetBytes($"{name}\0"), 0);
        if (locale == 0)
            return null;
        if (Marshal.PtrToStringUTF8(Function<GetItem>("nl_langinfo_l")(CodeSet, locale)) == "UTF-8")
            return locale;
        Function<FreeLocale>("freelocale")(locale);
        return null;
    }

    private T Function<T>(string name) =>
        Marshal.GetDelegateForFunctionPointer<T>(NativeLibrary.GetExport(library, name));
}
