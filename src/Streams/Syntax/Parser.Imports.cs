namespace Millrace.Streams.Syntax;

/// <param name="Views">As the source's database names them.</param>
public sealed record ImportViews(IReadOnlyList<Name> Views, Name Source, IReadOnlyList<Option> Options) : Statement;

public sealed record VerifyView(Name Name) : Statement;

public sealed record VerifySource(Name Name) : Statement;

public sealed partial class Parser
{
    private ImportViews ParseImport()
    {
        Accept("materialized");
        Expect("view");
        var views = Separated(ParseQualifiedName);
        Expect("from", "source");
        return new ImportViews(views, ParseName(), ParseWith());
    }

    private Statement ParseVerify()
    {
        if (Accept("source"))
            return new VerifySource(ParseName());
        Accept("materialized");
        Expect("view");
        return new VerifyView(ParseRelationName());
    }
}
