# Deletes groups that have no members.
api 42 DeleteGroups

request 0-3 flexible 2
  GroupsNames                []string

response 0-3 flexible 2
  ThrottleTimeMs             int32
  Results                    []DeletableGroupResult
    GroupId                  string
    ErrorCode                int16
    ErrorMessage             string? 3 = null
