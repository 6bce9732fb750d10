using System.Globalization;
using Microsoft.SqlServer.TransactSql.ScriptDom;
using Millrace.Integration.Sinks.Jdbc;
using Values = System.Collections.Generic.Dictionary<string, object?>;

namespace Millrace.Integration.Capture.SqlServer;

/// <summary>Evaluates parsed expressions on a row of numbers and of the driver's texts.</summary>
/// <param name="exists">Whether a subquery has a row.</param>
internal sealed class FakeExpressions(Func<QuerySpecification, bool> exists)
{
    /// <summary>Where a change's row has the time of its commit.</summary>
    public const string CommitTime = "tran_end_time";

    private const long Varbinary = 165, Vector = 255;

    public static int Compare(object? a, object? b) => (a, b) switch
    {
        (string one, string other) => string.CompareOrdinal(one, other),
        (long one, long other) => one.CompareTo(other),
        (null, _) or (_, null) => Comparer<object?>.Default.Compare(a, b),
        _ => NumberOf(a).CompareTo(NumberOf(b)),
    };

    /// <summary>What an expression over sys.columns gives as a type's name. Only a vector has two of them.</summary>
    public static string TypeNameBy(SelectElement element, string type) => type != "vector" ? type
        : (string)new FakeExpressions(_ => false).Value(((SelectScalarExpression)element).Expression,
            new() { ["system_type_id"] = Varbinary, ["user_type_id"] = Vector })!;

    public object? Value(ScalarExpression expression, Values row) => expression switch
    {
        ColumnReferenceExpression column => row.GetValueOrDefault(column.MultiPartIdentifier.Identifiers[^1].Value),
        IntegerLiteral number => long.Parse(number.Value, CultureInfo.InvariantCulture),
        NumericLiteral number => NumberOf(number.Value),
        StringLiteral text => text.Value,
        BinaryLiteral bytes => Convert.ToHexStringLower(Convert.FromHexString(bytes.Value[2..])),
        NullLiteral => null,
        ParenthesisExpression inner => Value(inner.Expression, row),
        BinaryExpression sum => Value(sum.FirstExpression, row) is { } first
            ? $"{first}{Value(sum.SecondExpression, row)}" : null,
        CastCall cast => Converted(Value(cast.Parameter, row), cast.DataType),
        ConvertCall conversion => Converted(Value(conversion.Parameter, row), conversion.DataType),
        FunctionCall { FunctionName.Value: "TYPE_NAME", Parameters: [var id] } =>
            Value(id, row) is Vector ? "vector" : "varbinary",
        FunctionCall { FunctionName.Value: "DATEADD", Parameters: [_, _, var time] } =>
            Value(time, row) is string text ? $"{text[..^1]}0" : null, // Only the cut of a seventh digit uses it.
        SearchedCaseExpression choice => Value(choice.WhenClauses.FirstOrDefault(it => Test(it.WhenExpression, row))
            ?.ThenExpression ?? choice.ElseExpression, row),
        ScalarSubquery => row[CommitTime],
        _ => throw new NotSupportedException(expression.GetType().Name),
    };

    public bool Test(BooleanExpression condition, Values row) => Truth(condition, row) == true;

    private static decimal NumberOf(object value) => Convert.ToDecimal(value, CultureInfo.InvariantCulture);

    private static object? Converted(object? value, DataTypeReference type) => value is null ? null
        : type.Name.BaseIdentifier.Value switch
        {
            "bigint" or "int" => Convert.ToInt64(value, CultureInfo.InvariantCulture),
            "date" or "datetime2" => DateTime.Parse((string)value, CultureInfo.InvariantCulture)
                .ToString("yyyy-MM-ddTHH:mm:ss.fffffff", CultureInfo.InvariantCulture),
            _ => value,
        };

    /// <summary>Returns null for UNKNOWN.</summary>
    private bool? Truth(BooleanExpression condition, Values row) => condition switch
    {
        BooleanParenthesisExpression inner => Truth(inner.Expression, row),
        BooleanNotExpression negation => !Truth(negation.Expression, row),
        BooleanBinaryExpression { BinaryExpressionType: BooleanBinaryExpressionType.And } both =>
            Truth(both.FirstExpression, row) is var first && first == false ? false
            : first & Truth(both.SecondExpression, row),
        BooleanBinaryExpression either => Truth(either.FirstExpression, row) is var first && first == true ? true
            : first | Truth(either.SecondExpression, row),
        BooleanIsNullExpression test => Value(test.Expression, row) is null != test.IsNot,
        ExistsPredicate test => exists((QuerySpecification)test.Subquery.QueryExpression),
        InPredicate test => Value(test.Expression, row) is { } value ? IsIn(value, test) != test.NotDefined : null,
        BooleanComparisonExpression test => Value(test.FirstExpression, row) is not { } first ? null
            : (test.ComparisonType, Compare(first, Value(test.SecondExpression, row))) is
            (BooleanComparisonType.Equals, 0) or (BooleanComparisonType.GreaterThan, > 0)
            or (BooleanComparisonType.LessThan, < 0) or (BooleanComparisonType.GreaterThanOrEqualTo, >= 0)
            or (BooleanComparisonType.LessThanOrEqualTo, <= 0),
        _ => throw new NotSupportedException(condition.GetType().Name),
    };

    /// <summary>Every collation ignores trailing spaces, and the default one also the case.</summary>
    private bool IsIn(object value, InPredicate test)
    {
        var isBinary = SqlServerStandIn.CollationOf(test.Expression)?.Contains("_BIN", StringComparison.Ordinal);
        return test.Values.Select(it => Value(it, [])).Any(it => (value, it) is (string text, string constant)
            ? text.TrimEnd(' ').Equals(constant.TrimEnd(' '),
                isBinary == true ? StringComparison.Ordinal : StringComparison.OrdinalIgnoreCase)
            : Compare(value, it) == 0);
    }
}
