namespace Millrace.Connect.Transforms;

/// <summary>Conditions on whole records that decide whether a transform applies.</summary>
internal static class Predicates
{
    public static Func<ConnectRecord, bool> Of(TransformOptions options, string type)
    {
        Func<ConnectRecord, bool> predicate;
        switch (type)
        {
            case "TopicNameMatches":
                var pattern = options.Pattern("pattern");
                predicate = record => pattern.IsMatch(record.Topic);
                break;
            case "RecordIsTombstone":
                predicate = record => record.Value.IsNull;
                break;
            case "HasHeaderKey":
                var name = options.Required("name");
                predicate = record => record.Header(name) is not null;
                break;
            default:
                throw options.Wrong("type",
                    "is not known; use one of TopicNameMatches, RecordIsTombstone, HasHeaderKey");
        }
        options.End();
        return predicate;
    }
}
