using System.Text.RegularExpressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>
/// Operators compare bytes. So where text has a collation or is a citext, the binder gives them keys in its place.
/// Whatever cannot be computed as in the source is noted in <see cref="Meaning.Differences"/>.
/// </summary>
internal static partial class Collations
{
    public const string ClauseName = "collate", FoldName = "casefold", KeyName = "collated";

    private const string IcuSuffix = "-x-icu", ByBytes = "write COLLATE \"C\" to accept that";

    /// <summary>Gives the result of a call the collation of its operands.</summary>
    public static SqlType Derive(SqlType result, IEnumerable<SqlType> operands) => !result.IsCollatable ? result
        : result.With(operands.Select(it => it.Leaf.Collation).Aggregate(result.Leaf.Collation, Collation.Combine));

    /// <summary>COLLATE has no precedence beyond the query in which it is written.</summary>
    public static SqlType OfColumn(SqlType type) => type.Leaf.Collation is { Origin: CollationOrigin.Clause } given
        ? type.With(given with { Origin = CollationOrigin.Column }) : type;

    /// <summary>Binds COLLATE.</summary>
    public static Expr Collate(Expr value, string name)
    {
        // Releases up to 0.4.0 ignored these, and the plans of their views must stay.
        var isByBytes = name is "C" or "POSIX" or "default" or "ucs_basic" or "C.UTF-8" or "C.utf8";
        if (isByBytes && value.Type.Leaf.Collation is null && Meaning.Current.DefaultCollation() is null)
            return value;
        value = value.Typed();
        return value.Type.IsCollatable ? Labeled(value, Named(name) with { Origin = CollationOrigin.Clause })
            : throw new SqlException(SqlState.DatatypeMismatch, $"collations are not supported by type {value.Type}");
    }

    /// <summary>The same value with another collation.</summary>
    public static Expr Labeled(Expr value, Collation? collation) => value.Type.Leaf.Collation == collation ? value
        : Expr.Call(ClauseName, value.Type.With(collation), [value], all => all[0]);

    /// <summary>Replaces values that are tested for equality by keys whose bytes are equal if the values are.</summary>
    public static Expr[] Equatable(params Expr[] values)
    {
        var type = SharedType(values);

        // Another type's equal values have equal texts, if the source has written both.
        if (type.Leaf.Collation is { Provider: CollationProvider.OtherType } && !Functions.HaveUniqueTexts(values)
            && Array.Exists(values, it => IsConstant(it) || it.Type.Leaf.Collation != type.Leaf.Collation))
            NoteOtherType(type);
        if (ForEachText(type, FoldOf) is not { } fold)
            return Array.ConvertAll(values, value => ComparedAs(value, type));
        return Array.ConvertAll(values,
            value => value.Is(FoldName) ? value : Expr.Call(FoldName, type, [value], Functions.Strict(fold)));
    }

    /// <summary>
    /// Gives an operand the collation of its comparison, if that decides what is equal. A join and ANY make the key of
    /// each operand by itself.
    /// </summary>
    public static Expr ComparedAs(Expr value, SqlType shared) =>
        (value.Type.Leaf.Collation?.InMySql ?? shared.Leaf.Collation?.InMySql) is null
            ? value : Labeled(value, shared.Leaf.Collation);

    /// <summary>Replaces the results of <see cref="Equatable"/> by keys that sort as the values do.</summary>
    public static Expr[] Ordered(params Expr[] values)
    {
        var type = SharedType(values);
        var name = KeyName;
        var key = ForEachText(type, text =>
        {
            if (CollationOf(text) is not { } collation || OrderOf(collation) is not { } order)
                return null;

            // Stored state declares its keys by this name, and so is rebuilt for another version.
            name += $"[{collation} {order.Version}]";
            return text.IsPadded ? value => order.Key(Casts.Unpadded(value)) : order.Key;
        });
        return key is null ? values : Array.ConvertAll(values, value => Expr.Call(name,
            type.Map(it => it.Kind == TypeKind.Text ? SqlType.Bytea : it), [value], Functions.Strict(key)));
    }

    /// <summary>Returns the key by which a value sorts; null if no collation or citext affects that.</summary>
    public static Expr? SortKeyOf(Expr value) => Ordered(Equatable(value))[0] is var key && key != value ? key : null;

    /// <summary>Returns one of the case mappings of some text; null if that has no collation.</summary>
    public static Func<Datum, Datum>? CaseOf(SqlType text, Func<TextCase, Func<string, string>> choose)
    {
        if (CollationOf(text) is not { } collation)
            return null;
        if (Collator.Of(collation).Case is not { } letters)
        {
            Meaning.Current.Note(SqlFinding.CollationMissing, Missing(collation, "letters can have another case"));
            return null;
        }
        var map = choose(letters);
        if (!IsUsual("Ii i'i Éé ß"))
            Meaning.Current.Uses.Add($"the upper and lower case of {collation.CaseLocale}");
        var lowersAscii = map == letters.Lower && IsUsual("I");
        return value => lowersAscii && System.Text.Ascii.IsValid(value.Bytes) ? Functions.Lower(value)
            : Datum.Of(map(value.Text));

        bool IsUsual(string sample) => map(sample) == choose(TextCase.Invariant)(sample);
    }

    /// <summary>Notes a search in text that the source may find equal to other text.</summary>
    public static void NoteLooseness(SqlType text)
    {
        if ((text.Leaf.Collation ?? Meaning.Current.DefaultCollation()) is not { IsLoose: true } collation)
            return;
        var (ignored, advice) = collation.IgnoresOnlyPadding
            ? ("ignores trailing spaces", "rtrim() if those must not count")
            : ("can ignore case, accents or spaces", "lower() if case must not count, rtrim() for trailing spaces");
        Meaning.Current.Note(SqlFinding.CollationDiffers,
            $"its collation {collation} {ignored}, and here bytes are compared. Use {advice}, and {ByBytes}");
    }

    /// <summary>Notes an operation on a value that is text only here.</summary>
    public static void NoteOtherType(SqlType type)
    {
        if (type.Leaf.Collation is { Provider: CollationProvider.OtherType } other)
            NoteOtherType(other);
    }

    /// <exception cref="SqlException">The text is made of columns with different collations.</exception>
    public static Collation? CollationOf(SqlType text) => text.Collation is { Origin: CollationOrigin.Conflict }
        ? throw new SqlException(SqlState.IndeterminateCollation, "could not determine which collation to use")
        {
            Hint = "Choose one with COLLATE.",
        }
        : text.Collation ?? Meaning.Current.DefaultCollation();

    private static void NoteOtherType(Collation other) => Meaning.Current.Note(SqlFinding.TypeDiffers,
        $"values of its type {other} are text here, with the operators and the order of text");

    private static bool IsConstant(Expr value) =>
        !value.Descendants.Any(it => it.Kind is ExprKind.Column or ExprKind.Outer or ExprKind.Subquery);

    private static SqlType SharedType(Expr[] values) => Derive(values[0].Type, values.Select(value => value.Type));

    /// <summary>Applies a function to the texts within a value; null if there is none for any of them.</summary>
    private static Func<Datum, Datum>? ForEachText(SqlType type, Func<SqlType, Func<Datum, Datum>?> ofText)
    {
        if (type.Kind is not (TypeKind.Array or TypeKind.Struct))
            return type.IsCollatable ? ofText(type) : null;
        Func<Datum, Datum>?[] parts = type.Element is { } element ? [ForEachText(element, ofText)]
            : [.. type.Fields.Select(field => ForEachText(field.Type, ofText))];
        return Array.TrueForAll(parts, part => part is null) ? null : value => Datum.Of([.. value.Items.Select(
            (item, i) => !item.IsNull && parts[i % parts.Length] is { } part ? part(item) : item)]);
    }

    private static Func<Datum, Datum>? FoldOf(SqlType text)
    {
        if (text.Collation?.InMySql is { } mySql)
        {
            Meaning.Current.Uses.Add($"the collation {text.Collation}");
            return value => mySql.Fold(text.IsPadded ? Casts.Unpadded(value) : value);
        }
        NoteLooseness(text);
        if (text != SqlType.Citext)
            return null;
        Meaning.Current.Uses.Add("citext");

        // The extension folds by the database's collation, whatever COLLATE says.
        var own = text.Collation is { Origin: > CollationOrigin.Column } ? SqlType.Text : text;
        return CaseOf(own, letters => letters.Lower) ?? Functions.Lower;
    }

    private static TextOrder? OrderOf(Collation collation)
    {
        var meaning = Meaning.Current;
        var collator = Collator.Of(collation);
        if (collation.Provider == CollationProvider.OtherType)
            NoteOtherType(collation);
        if (collator.LacksOrder)
            meaning.Note(SqlFinding.CollationMissing, Missing(collation, "text is ordered by its bytes"));
        if (collator.Order is not { } order)
            return null;
        meaning.Uses.Add($"the collation {collation}");
        if (collation.HasRules)
            meaning.Note(SqlFinding.CollationDiffers,
                $"the rules that it adds to the collation {collation} are not applied");
        if (!$"{order.Version}.".StartsWith($"{collation.Version}.", StringComparison.Ordinal))
            meaning.Note(SqlFinding.CollationVersion,
                $"its collation {collation} has version {collation.Version ?? "unknown"}, and this "
                + $"node's {order.Version}, so some texts can have another order. Use the same release of the library");
        return order;
    }

    private static string Missing(Collation collation, string effect) =>
        $"this node lacks its collation {collation}, so {effect}. Install "
        + $"{(collation.Provider == CollationProvider.Libc ? "that locale" : "libicu")} and restart, or {ByBytes}";

    /// <summary>Finds one of the source's collations, or one that PostgreSQL would create on this system.</summary>
    private static Collation Named(string name)
    {
        var source = Meaning.Current.Source();
        if (source?.Collations.FirstOrDefault(it => it.Name == name) is { } facts)
            return Collation.Of(facts, CollationOrigin.Clause);
        if (name == "default")
            return Meaning.Current.DefaultCollation() ?? new(CollationProvider.Builtin, Collator.CodePoints);
        var collation = Predefined(name) ?? throw new SqlException(
            SqlState.UndefinedObject, $"collation \"{name}\" does not exist")
        {
            Hint = $"This node needs libicu for a name that ends in {IcuSuffix}, and otherwise that locale in UTF-8.",
        };

        // The collations of one library share the first two parts of their versions.
        var sibling = source?.Collations.Prepend(source.Collation).FirstOrDefault(it => it?.Version is not null
            && it.Provider.Equals($"{collation.Provider}", StringComparison.OrdinalIgnoreCase));
        var version = sibling?.Version ?? Collator.Of(collation).Order?.Version;
        return collation with { Version = version is null ? null : string.Join('.', version.Split('.').Take(2)) };
    }

    private static Collation? Predefined(string name) => name switch
    {
        "C" or "POSIX" or "ucs_basic" => new(CollationProvider.Libc, "C"),
        "C.UTF-8" or "C.utf8" or "pg_c_utf8" => new(CollationProvider.Libc, Collator.CodePoints),
        "unicode" => Predefined($"und{IcuSuffix}"),
        _ when name.EndsWith(IcuSuffix, StringComparison.Ordinal) && name[..^IcuSuffix.Length] is var tag =>
            Icu.Library?.Locales.Contains(tag) == true ? new(CollationProvider.Icu, tag) : null,
        _ when LibcName().IsMatch(name) && $"{name.Split('.')[0]}.UTF-8" is var locale =>
            Libc.Library?.Has(locale) == true ? new(CollationProvider.Libc, locale) : null,
        _ => Collation.OfMySql(name),
    };

    [GeneratedRegex(@"\A[a-z]{2,3}_[A-Z]{2}(\.utf8|\.UTF-8)?\z")]
    private static partial Regex LibcName();
}
