using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>A compiled expression. It may keep buffers, so one thread at a time calls it.</summary>
public delegate Datum Eval(Datum[] row);

public enum ExprKind
{
    Column,
    Literal,

    /// <summary>A function or an operator; also "cast", "case", "and", "or", "in", "field" and "[]".</summary>
    Call,

    /// <summary>A parameter without a value, in a statement that is only described.</summary>
    Parameter,

    // The binder and the rules replace these by columns, so no plan has them.
    Aggregate,
    Window,
    Subquery,
    Prediction,

    /// <summary>A call that returns rows. Its first argument is an array of them.</summary>
    Set,

    /// <summary>In a correlated subquery, one of the values that it gets from the row around it.</summary>
    Outer,
}

/// <summary>A typed expression over the columns of one row. Every conversion in it is an explicit cast.</summary>
public sealed class Expr
{
    public static readonly Expr True = Literal(Datum.Of(true), SqlType.Boolean);

    internal Expr(ExprKind kind, SqlType type, string name, params Expr[] args)
    {
        Kind = kind;
        Type = type;
        Name = name;
        Args = args;
        Size = (int)Math.Min(int.MaxValue, 1 + args.Sum(arg => (long)arg.Size));
        Depth = args.Length == 0 ? 0 : 1 + args.Max(arg => arg.Depth);
    }

    public ExprKind Kind { get; }

    public SqlType Type { get; }

    public string Name { get; }

    public Expr[] Args { get; }

    /// <summary>The index of a column, of a struct's field, or of a parameter.</summary>
    public int Index { get; internal init; }

    /// <summary>The value of a literal.</summary>
    public Datum Value { get; private init; }

    /// <summary>The columns that the expression reads.</summary>
    public IEnumerable<int> Columns => Descendants.Where(it => it.Kind == ExprKind.Column).Select(it => it.Index);

    /// <summary>The parts of a condition that are joined by AND.</summary>
    public IEnumerable<Expr> Conjuncts => Kind switch
    {
        ExprKind.Call when Name == "and" => Args.SelectMany(arg => arg.Conjuncts),
        ExprKind.Literal when Value.IsTrue => [],
        _ => [this],
    };

    internal int Size { get; }

    internal int Depth { get; }

    internal Position At { get; init; }

    /// <summary>What the binder needs to know about an aggregate, a window function or a subquery.</summary>
    internal ExprDetail? Detail { get; init; }

    internal IEnumerable<Expr> Descendants
    {
        get
        {
            for (var open = new Stack<Expr>([this]); open.TryPop(out var next);)
            {
                Array.ForEach(next.Args, open.Push);
                yield return next;
            }
        }
    }

    private Func<Eval[], Eval>? Compiler { get; init; }

    public static Expr Column(int index, SqlType type, string name, Position at = default) =>
        new(ExprKind.Column, Collations.OfColumn(type), name) { Index = index, At = at };

    public static Expr Literal(Datum value, SqlType type) => new(ExprKind.Literal, type, "") { Value = value };

    /// <summary>Creates a call, or its result if the arguments are literals and it does not fail.</summary>
    /// <param name="compiler">Combines the compiled arguments.</param>
    public static Expr Call(string name, SqlType type, Expr[] args, Func<Eval[], Eval> compiler, int index = 0)
    {
        if (name != Collations.ClauseName)
            type = Collations.Derive(type, args.Select(arg => arg.Type));
        var call = new Expr(ExprKind.Call, type, name, args) { Compiler = compiler, Index = index };
        try
        {
            return args.All(arg => arg.Kind == ExprKind.Literal) ? Literal(call.Compile()([]), type) : call;
        }
        catch (SqlException)
        {
            return call; // It may be in a branch of CASE that is never taken.
        }
    }

    /// <summary>A call without arguments that is not folded; see <see cref="Variables"/>.</summary>
    internal static Expr Variable(Variables owner, int index, SqlType type, string name, Eval read) =>
        new(ExprKind.Call, type, name) { Detail = owner, Index = index, Compiler = _ => read };

    public bool Is(string call) => Kind == ExprKind.Call && Name == call;

    public Eval Compile()
    {
        var index = Index;
        var value = Value;
        return Kind switch
        {
            ExprKind.Column => row => row[index],
            ExprKind.Literal => _ => value,
            ExprKind.Call => Compiler!(Array.ConvertAll(Args, arg => arg.Compile())),
            _ => _ => throw new SqlException(SqlState.UndefinedParameter, $"parameter ${index + 1} has no value"),
        };
    }

    /// <summary>Replaces each outermost part for which the function returns a replacement.</summary>
    public Expr Rewrite(Func<Expr, Expr?> replacement)
    {
        if (replacement(this) is { } other)
            return other.Type == Type ? other.As(Type) : other;
        return Args.Length == 0 ? this : With(Type, Array.ConvertAll(Args, arg => arg.Rewrite(replacement)));
    }

    /// <summary>The same expression over a row whose columns are shifted.</summary>
    public Expr Shift(int by) =>
        Rewrite(it => it.Kind == ExprKind.Column ? Column(it.Index + by, it.Type, it.Name, it.At) : null);

    /// <summary>The same expression over a row in which columns were inserted before one.</summary>
    internal Expr ShiftFrom(int first, int by) =>
        Rewrite(it => it.Kind == ExprKind.Column && it.Index >= first ? it.Shift(by) : null);

    public bool IsSame(Expr other)
    {
        if (Kind != other.Kind || Index != other.Index || Size != other.Size || Type != other.Type)
            return false;
        var hasSameName = Kind == ExprKind.Column
            || (Name == other.Name && Type.Leaf.Collation == other.Type.Leaf.Collation);
        var hasSameDetail = Detail is null ? other.Detail is null : other.Detail is { } detail && Detail.IsSame(detail);
        var hasSameValue = Datum.Compare(Value, other.Value) == 0
            && (Type.Kind != TypeKind.Interval || Value.Interval == other.Value.Interval);
        return hasSameName && hasSameDetail && hasSameValue
            && Args.Length == other.Args.Length && Args.Zip(other.Args).All(pair => pair.First.IsSame(pair.Second));
    }

    /// <summary>Replaces the values that a subquery gets from the row around it.</summary>
    internal Expr WithOuter(IReadOnlyList<Expr> values) =>
        Rewrite(it => it.Kind == ExprKind.Outer ? values[it.Index] : null);

    /// <summary>The same expression as another variant of its type. A column stays one, for keys and indexes.</summary>
    internal Expr As(TypeVariant variant) =>
        Type.Leaf.Variant == variant ? this : With(Type.Map(it => it with { Variant = variant }), Args);

    /// <summary>The same expression with the variant and the declared name of an equal type.</summary>
    internal Expr As(SqlType equal) => Type.Leaf.Declared == equal.Leaf.Declared ? As(equal.Leaf.Variant)
        : With(Type.Map(it => it with { Declared = equal.Leaf.Declared }), Args).As(equal.Leaf.Variant);

    internal Expr WithDetail(ExprDetail detail) =>
        new(Kind, Type, Name, Args) { Index = Index, Value = Value, At = At, Detail = detail, Compiler = Compiler };

    internal bool Has(ExprKind kind) => Descendants.Any(it => it.Kind == kind);

    public override string ToString() => Kind switch
    {
        ExprKind.Column or ExprKind.Outer => Name,
        _ when Detail is Variables => Name,
        ExprKind.Parameter => $"${Index + 1}",
        ExprKind.Literal when Value.IsNull => "NULL",
        ExprKind.Literal when Type.IsNumber => SqlText.Format(Value, Type)!,
        ExprKind.Literal when Type.Kind == TypeKind.Boolean => Value.IsTrue ? "true" : "false",
        ExprKind.Literal => $"'{SqlText.Format(Value, Type)}'",

        // Views declare their state with this text, and those of release 0.2.0 lacked these calls.
        _ when Is(Functions.FoldedName) || Is(Functions.LengthName) => $"{Args[0]}",
        _ when Is("cast") => $"{Args[0]}::{Type}",
        _ when Is("field") => $"({Args[0]}).{Args[0].Type.Fields[Index].Name}",
        _ when Args.Length > 1 && (!char.IsLetter(Name[0]) || Name is "and" or "or") =>
            $"({string.Join<Expr>($" {Name} ", Args)})",
        _ => $"{Name}({string.Join<Expr>(", ", Args)})",
    };

    private Expr With(SqlType type, Expr[] args) =>
        new(Kind, type, Name, args) { Index = Index, Value = Value, At = At, Detail = Detail, Compiler = Compiler };
}
