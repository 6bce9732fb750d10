using Millrace.Connect.Config;
using Millrace.Connect.Transforms.Expressions;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Transforms;

/// <summary>Debezium's Filter: keeps the records for which the condition is true.</summary>
internal sealed class Filter(TransformOptions options) : ITransform
{
    private readonly ScriptScope _scope = new(options);
    private readonly Expression _condition = ScriptScope.Parse(options, "condition");

    public ConnectRecord? Apply(ConnectRecord record) => _scope.Of(record) switch
    {
        Scope.Keep => record,
        Scope.Drop => null,
        _ => _condition.Evaluate(record) switch
        {
            true => record,
            false => null,
            var other => throw ScriptScope.Wrong(record, "condition", "true or false", other),
        },
    };

    public ConnectRecord? Locate(ConnectRecord row) => _scope.Of(row) == Scope.Keep ? row : null;
}

/// <summary>Debezium's ContentBasedRouter: the expression returns the topic, or null to keep it.</summary>
internal sealed class ContentBasedRouter(TransformOptions options) : ITransform
{
    private readonly ScriptScope _scope = new(options);
    private readonly Expression _topic = ScriptScope.Parse(options, "topic.expression");

    public ConnectRecord? Apply(ConnectRecord record) => _scope.Of(record) switch
    {
        Scope.Keep => record,
        Scope.Drop => null,
        _ => _topic.Evaluate(record) switch
        {
            null => record,
            string topic => record with { Topic = TopicNames.Valid(topic) },
            var other => throw ScriptScope.Wrong(record, "topic.expression", "the name of a topic or null", other),
        },
    };
}

internal enum Scope
{
    Keep,
    Drop,
    Evaluate,
}

/// <summary>Selects the records for which a transform evaluates its expression.</summary>
internal sealed class ScriptScope
{
    private readonly UserPattern _topics;
    private readonly Scope _tombstones;

    public ScriptScope(TransformOptions options)
    {
        options.Optional("language"); // ignored: the built-in language is always used
        _topics = options.Pattern("topic.regex", ".*");
        _tombstones = options.Choice("null.handling.mode", "keep", "keep", "drop", "evaluate") switch
        {
            "drop" => Scope.Drop,
            "evaluate" => Scope.Evaluate,
            _ => Scope.Keep,
        };
    }

    /// <summary>
    /// Classifies a record. Heartbeats and transaction boundaries are kept unevaluated, because they lack the fields
    /// that conditions use.
    /// </summary>
    public Scope Of(ConnectRecord record) => !_topics.IsMatch(record.Topic)
        || EventNames.IsHeartbeatOrTransaction(record.ValueSchema)
        ? Scope.Keep : record.Value.IsNull ? _tombstones : Scope.Evaluate;

    public static Expression Parse(TransformOptions options, string name)
    {
        var text = options.Required(name);
        try
        {
            return ExpressionParser.Parse(text);
        }
        catch (ExpressionException e)
        {
            throw options.Wrong(name, e.Message);
        }
    }

    public static ExpressionException Wrong(ConnectRecord record, string name, string wanted, object? got) =>
        new($"{name} must return {wanted}, not {got ?? "null"}, for a record of {record.Topic}");
}
