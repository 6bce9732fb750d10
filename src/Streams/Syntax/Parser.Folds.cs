using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

/// <summary>What makes a function an aggregate. The function's result type is that of the state.</summary>
/// <param name="Step">The call of SFUNC.</param>
/// <param name="Final">The call of FINALFUNC; null if the state is the result.</param>
/// <param name="Initial">The text of the first state; null for NULL.</param>
public sealed record Fold(Term Step, Term? Final, string? Initial);

public sealed partial class Parser
{
    /// <summary>Its body is one step, so that it is checked like a function's.</summary>
    private CreateFunction ParseCreateAggregate()
    {
        var name = ParseNewFunctionName();
        var parameters = ParseParameters([]);
        var signature = WithTypes(name, parameters);
        Name? step = null;
        Name? final = null;
        SqlType? type = null;
        string? initial = null;
        Expect("(");
        do
        {
            if (Accept("sfunc", "="))
                step = ParseQualifiedName();
            else if (Accept("finalfunc", "="))
                final = ParseQualifiedName();
            else if (Accept("stype", "="))
                type = WithoutModifiers(ParseType());
            else
                initial = Accept("initcond", "=") ? Advance().Text : throw Unexpected();
        }
        while (Accept(","));
        Expect(")");
        if (step is null || type is null || parameters.Count == 0)
            throw new SqlException(
                SqlState.InvalidFunction, "an aggregate needs a parameter, SFUNC and STYPE", name.At);
        var state = new Term(TermKind.Cast, "cast", name.At, new Term(TermKind.Null, "", name.At)) { Type = type };
        var call = CallOf(
            step, [state, .. parameters.Select((_, i) => new Term(TermKind.Parameter, $"{i + 1}", name.At))]);
        var body = new SelectQuery(step.At, [new SelectItem(call, null)], null);
        return new CreateFunction(signature, parameters, [new SqlField("", type)], body)
        {
            BareName = name.Text,
            Fold = new Fold(call, final is null ? null : CallOf(final, [state]), initial),
        };

        Term CallOf(Name function, Term[] args) => Term.Call(function.Text, function.At, args) with
        {
            Function = function.Schema == SchemaNames.Catalog ? null : FamilyOf(function),
        };
    }
}
